package conntrack

import (
	"maps"
	"math/bits"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// kinds is a set of kinds of watches.
type kinds uint8

const (
	dataWatch kinds = 1 << iota // set by getData and exists
	childWatch
	persistentWatch
	recursiveWatch
)

const (
	// watchesBytesMax keeps the request that sets all watches again within the servers' limit of 8 MiB.
	watchesBytesMax = 8<<20 - 1<<10
	watchBytes      = 64 // the memory for one path, in addition to its text
)

// watches is the set of watches that the client has set.
type watches struct {
	byPath map[string]kinds
	// fired holds the one-shot watches that were used up by events after the client's position. After a move they are
	// set again, so that the next server resends those events.
	fired []watch

	pathBytes    int
	encodedBytes int // the size of the paths in the request that sets all watches again
}

type watch struct {
	path  string
	kinds kinds
}

func (w *watches) memory() int { return w.pathBytes + watchBytes*len(w.byPath) }

func (w *watches) fitInRenewal() bool { return w.encodedBytes <= watchesBytesMax }

func (w *watches) add(path []byte, k kinds) {
	had := w.byPath[string(path)]
	w.change(path, had, had|k)
}

// remove removes the given kinds of watches from a path, and returns those of them that the path had.
func (w *watches) remove(path []byte, k kinds) kinds {
	had := w.byPath[string(path)]
	w.change(path, had, had&^k)
	return had & k
}

func (w *watches) change(path []byte, from, to kinds) {
	if from == to {
		return
	}
	w.encodedBytes += (to.count() - from.count()) * (4 + len(path))
	if to == 0 {
		delete(w.byPath, string(path))
		w.pathBytes -= len(path)
		return
	}
	if from == 0 {
		w.pathBytes += len(path)
	}
	if w.byPath == nil {
		w.byPath = map[string]kinds{}
	}
	w.byPath[string(path)] = to
}

func (k kinds) count() int { return bits.OnesCount8(uint8(k)) }

// fire removes the one-shot watches that an event uses up.
func (w *watches) fire(ev *wire.WatcherEvent) {
	k := dataWatch
	switch ev.Type {
	case wire.EventNodeDeleted:
		k = dataWatch | childWatch
	case wire.EventNodeChildrenChanged:
		k = childWatch
	default:
	}
	if had := w.remove(ev.Path, k); had != 0 {
		w.fired = append(w.fired, watch{string(ev.Path), had})
	}
}

// commit makes the calls of fire final.
func (w *watches) commit() { w.fired = nil }

// rewind takes back the calls of fire since the last commit.
func (w *watches) rewind() {
	for _, f := range w.fired {
		w.add([]byte(f.path), f.kinds)
	}
	w.fired = nil
}

// seesCreation reports whether any watch gets an event for the creation of a znode.
func (w *watches) seesCreation(path []byte) bool {
	if w.byPath[string(path)]&^childWatch != 0 {
		return true
	}
	for above := string(path); len(above) > 1; {
		above = wire.Parent(above)
		if w.byPath[above]&recursiveWatch != 0 {
			return true
		}
	}
	return false
}

// renewal returns the setWatches2 request that sets all watches again on a new server, as of a position. Its paths are
// sorted, so that a simulation is deterministic.
func (w *watches) renewal(position int64) wire.SetWatches {
	all := slices.Sorted(maps.Keys(w.byPath))
	of := func(k kinds) wire.Strings {
		var paths []string
		for _, path := range all {
			if w.byPath[path]&k != 0 {
				paths = append(paths, path)
			}
		}
		return wire.NewStrings(paths...)
	}
	return wire.SetWatches{RelativeZxid: position, Data: of(dataWatch), Exist: wire.NewStrings(), Child: of(childWatch),
		Persistent: of(persistentWatch), Recursive: of(recursiveWatch)}
}
