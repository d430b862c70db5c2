package stats

import (
	"bytes"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// targetsMax limits the paths of one sample.
const targetsMax = 16

// target is a path at which a frame counts.
type target struct {
	path  string
	bytes int // the size of its steps, by which the frame's bytes are divided among the targets
}

// targets are the paths of one frame, in the order of a walk through the tree.
type targets []target

// targetsOf returns the paths at which a request counts: those that a multi writes, those that a multiRead reads, and
// otherwise its only path.
func targetsOf(op wire.OpCode, body []byte) (list targets) {
	switch op {
	case wire.OpMulti:
		txn := tree.Transaction{Op: tree.OpMulti, Body: body}
		for step := range txn.Steps {
			if !step.IsCheck() {
				list.add(step.Path, len(step.Path)+len(step.Data))
			}
		}
	case wire.OpMultiRead:
		m := wire.NewMultiReader(body)
		for op, more := m.Next(); more && (op == wire.OpGetData || op == wire.OpGetChildren); op, more = m.Next() {
			var req wire.PathWatchRequest
			req.Decode(&m.Reader)
			list.add(req.Path, 1)
		}
	}
	if list == nil {
		return targetAt(pipeline.PathOf(op, body))
	}
	return list
}

// targetAt returns the targets of a frame with at most one path.
func targetAt(path []byte) targets { return targets{{string(shorten(path)), 1}} }

// shorten replaces a long path by an ancestor.
func shorten(path []byte) []byte {
	if len(path) > samplePathBytesMax {
		return path[:max(1, bytes.LastIndexByte(path[:samplePathBytesMax+1], '/'))]
	}
	return path
}

// add adds a step. If there are too many paths, it merges the two closest relatives, so the frame still counts in all
// their ancestors.
func (t *targets) add(path []byte, size int) {
	if !bytes.HasPrefix(path, []byte("/")) {
		return
	}
	path = shorten(path)
	list := *t
	at, found := slices.BinarySearchFunc(list, path, compareInTree)
	if found {
		list[at].bytes += size
		return
	}
	// A large multi usually writes many siblings, which need neither a copy nor a search for relatives.
	if dir := path[:bytes.LastIndexByte(path, '/')+1]; len(list) == targetsMax && len(dir) > len("/") {
		for _, i := range [...]int{max(at-1, 0), min(at, targetsMax-1)} {
			if have := list[i].path; len(have) >= len(dir) && have[:len(dir)] == string(dir) {
				list[i].bytes += size
				return
			}
		}
	}
	list = slices.Insert(list, at, target{string(path), size})
	if len(list) > targetsMax {
		closest, deepest := 0, -1
		for i := 1; i < len(list); i++ {
			if depth := strings.Count(strings.TrimSuffix(list[i].path[:list.shared(i)], "/"), "/"); depth > deepest {
				closest, deepest = i, depth
			}
		}
		list[closest].bytes += list[closest-1].bytes // keep the later one, which may be a descendant of the other
		list = slices.Delete(list, closest-1, closest)
	}
	*t = list
}

// compareInTree orders paths so that a subtree's are adjacent.
func compareInTree(t target, path []byte) int {
	for i := range min(len(t.path), len(path)) {
		switch a, b := t.path[i], path[i]; {
		case a == b:
		case a == '/' || b != '/' && a < b:
			return -1
		default:
			return 1
		}
	}
	return len(t.path) - len(path)
}

// shared returns the length of the path of the smallest subtree that contains both target i and the one before it, or 0
// for the first target.
func (t targets) shared(i int) (length int) {
	if i == 0 {
		return 0
	}
	a, b := t[i-1].path, t[i].path
	length = len("/")
	for n := 1; n <= min(len(a), len(b)) && a[n-1] == b[n-1]; n++ {
		if (n == len(a) || a[n] == '/') && (n == len(b) || b[n] == '/') {
			length = n
		}
	}
	return length
}
