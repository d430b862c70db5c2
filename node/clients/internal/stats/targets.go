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

// pathsOfRequest returns the paths at which a request counts: those that a multi writes, those that a multiRead reads, and
// otherwise its only path.
func pathsOfRequest(op wire.OpCode, body []byte) targets {
	var c pathCollector
	switch op {
	case wire.OpMulti:
		for path, dataBytes := range tree.Writes(body) {
			c.add(path, len(path)+dataBytes)
		}
	case wire.OpMultiRead:
		m := wire.NewMultiReader(body)
		for op, more := m.Next(); more && (op == wire.OpGetData || op == wire.OpGetChildren); op, more = m.Next() {
			var req wire.PathWatchRequest
			req.Decode(&m.Reader)
			c.add(req.Path, 1)
		}
	}
	if c.list == nil {
		return targetAt(pipeline.PathOf(op, body))
	}
	return c.list
}

// targetAt returns the targets of a frame with at most one path.
func targetAt(path []byte) targets { return targets{{string(truncatePath(path)), 1}} }

// truncatePath replaces a long path by an ancestor.
func truncatePath(path []byte) []byte {
	if len(path) > samplePathBytesMax {
		return path[:max(1, bytes.LastIndexByte(path[:samplePathBytesMax+1], '/'))]
	}
	return path
}

// pathCollector gathers the targets of a request with several steps.
type pathCollector struct {
	list targets
	// crowded is the parent of the latest path that found the list full, with a slash at its end, and sibling is the index
	// of a target below it. A large multi usually writes many siblings, which then need no search.
	crowded []byte
	sibling int
}

// add adds a step.
func (c *pathCollector) add(path []byte, size int) {
	if c.crowded != nil && bytes.HasPrefix(path, c.crowded) && bytes.IndexByte(path[len(c.crowded):], '/') < 0 {
		c.list[c.sibling].bytes += size
		return
	}
	if !bytes.HasPrefix(path, []byte("/")) {
		return
	}
	path = truncatePath(path)
	at, found := slices.BinarySearchFunc(c.list, path, compareInTree)
	if found {
		c.list[at].bytes += size
		return
	}
	if dir := path[:bytes.LastIndexByte(path, '/')+1]; len(c.list) == targetsMax {
		for _, i := range [...]int{max(at-1, 0), min(at, targetsMax-1)} {
			if have := c.list[i].path; len(have) >= len(dir) && have[:len(dir)] == string(dir) && len(dir) > len("/") {
				c.list[i].bytes += size
				c.crowded, c.sibling = dir, i
				return
			}
		}
	}
	c.crowded = nil
	c.list = slices.Insert(c.list, at, target{string(path), size})
	if len(c.list) > targetsMax {
		c.list = c.list.mergeClosest()
	}
}

// mergeClosest makes one target of the two closest relatives, so the frame still counts in their common ancestors.
func (t targets) mergeClosest() targets {
	closest, deepest := 0, -1
	for i := 1; i < len(t); i++ {
		if depth := strings.Count(strings.TrimSuffix(t[i].path[:t.commonAncestorLength(i)], "/"), "/"); depth > deepest {
			closest, deepest = i, depth
		}
	}
	t[closest].bytes += t[closest-1].bytes // keep the later one, which may be a descendant of the other
	return slices.Delete(t, closest-1, closest)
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

// commonAncestorLength returns the length of the path of the smallest subtree that contains both target i and the one before it, or 0
// for the first target.
func (t targets) commonAncestorLength(i int) (length int) {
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
