package conntrack

import (
	"bytes"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// This file has all that the ledger knows about single operations, except for SASL.

// known reports whether the ledger knows all that an operation can do to a connection.
func known(op wire.OpCode) bool {
	switch op {
	case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpCreateParents, wire.OpDelete,
		wire.OpDeleteRecursive, wire.OpSetData, wire.OpSetACL, wire.OpMulti, wire.OpCloseSession:
		return true
	case wire.OpGetData, wire.OpExists, wire.OpGetChildren, wire.OpGetChildren2, wire.OpFilteredList, wire.OpListWithData, wire.OpListPage,
		wire.OpGetACL, wire.OpGetEphemerals, wire.OpGetAllChildrenNumber, wire.OpMultiRead, wire.OpSync, wire.OpLinearizable:
		return true
	case wire.OpKeeperCheckNotExists, wire.OpCreateIfNotExists, wire.OpRemoveRecursive, wire.OpCheckStat, wire.OpTryRemove:
		return true
	case wire.OpAddWatch, wire.OpCheckWatches, wire.OpRemoveWatches, wire.OpSetWatches, wire.OpSetWatches2:
		return true
	case wire.OpPing, wire.OpAuth, wire.OpSASL, wire.OpWhoAmI, wire.OpSetReplyLimit, wire.OpCopy:
		return true
	}
	return false
}

func isRenewal(op wire.OpCode) bool { return op == wire.OpSetWatches || op == wire.OpSetWatches2 }

// noteEffects notes what an answered request has done to the connection.
func (l *Ledger) noteEffects(request []byte, code wire.ErrorCode) {
	op, body := opOf(request), request[requestHeadBytes:]
	if op == wire.OpLinearizable {
		var inner wire.LinearizableRequest
		r := wire.NewReader(body)
		inner.Decode(&r)
		op, body = inner.Op, inner.Body
	}
	watchesMissingZnode := op == wire.OpExists && code == wire.ErrNoNode
	if code != wire.OK && !watchesMissingZnode {
		return
	}
	r := wire.NewReader(body)
	switch op {
	case wire.OpGetData, wire.OpExists:
		path := r.Buffer()
		if code == wire.OK && revealsLibrary(path) {
			l.addSetup(request)
		}
		if r.Bool() {
			l.addWatch(path, dataWatch)
		}
	case wire.OpGetChildren, wire.OpGetChildren2, wire.OpFilteredList, wire.OpListWithData:
		if path := r.Buffer(); r.Bool() {
			l.addWatch(path, childWatch)
		}
	case wire.OpAddWatch:
		path := r.Buffer()
		l.addWatch(path, addedBy[wire.AddWatchMode(r.Int())])
	case wire.OpRemoveWatches:
		path := r.Buffer()
		l.watches.remove(path, removedBy[wire.WatcherType(r.Int())])
	case wire.OpSetWatches, wire.OpSetWatches2:
		l.noteRenewal(request)
	case wire.OpAuth, wire.OpSetReplyLimit:
		l.addSetup(request)
	case wire.OpCloseSession:
		l.stay(SessionClosed)
	default:
	}
}

var addedBy = map[wire.AddWatchMode]kinds{wire.WatchPersistent: persistentWatch, wire.WatchRecursive: recursiveWatch}

var removedBy = map[wire.WatcherType]kinds{
	wire.WatcherChildren:            childWatch,
	wire.WatcherData:                dataWatch,
	wire.WatcherPersistent:          persistentWatch,
	wire.WatcherPersistentRecursive: recursiveWatch,
	wire.WatcherAny:                 dataWatch | childWatch | persistentWatch | recursiveWatch,
}

// revealsLibrary reports whether reading this path tells the server which library the client uses. The server adapts
// its later replies to that library, so a move must repeat the read.
func revealsLibrary(path []byte) bool {
	switch string(path) {
	case wire.PathExtensions, wire.PathKeeperFlags, wire.PathKeeperVersion:
		return true
	}
	return false
}

func (l *Ledger) addWatch(path []byte, k kinds) {
	if l.passing {
		return
	}
	l.watches.add(path, k)
	if !l.count() || !l.watches.fitInRenewal() {
		l.stay(OutOfMemory)
	}
}

// noteRenewal records the watches in a setWatches that the client itself has sent. It does nothing if they were already
// recorded when the request's first event arrived.
func (l *Ledger) noteRenewal(request []byte) {
	if l.renewing {
		return
	}
	var req wire.SetWatches
	r := wire.NewReader(request[requestHeadBytes:])
	if opOf(request) == wire.OpSetWatches {
		req.Decode(&r)
	} else {
		req.DecodePersistent(&r)
	}
	add := func(paths wire.Strings, k kinds) {
		for path := range paths.All {
			l.addWatch(path, k)
		}
	}
	add(req.Data, dataWatch)
	add(req.Exist, dataWatch)
	add(req.Child, childWatch)
	add(req.Persistent, persistentWatch)
	add(req.Recursive, recursiveWatch)
}

// setup holds the requests that have changed the connection itself, such as logins, in their order.
type setup struct {
	requests [][]byte
	bytes    int
}

// setupMax limits the number of requests in a setup. It is higher than the number of identities that a server allows
// one connection to have.
const setupMax = 256

func (l *Ledger) addSetup(request []byte) {
	s := &l.setup
	const afterXid = wire.FrameHeaderBytes + 4
	i := slices.IndexFunc(s.requests, func(earlier []byte) bool { return bytes.Equal(earlier[afterXid:], request[afterXid:]) })
	if i >= 0 {
		s.requests = slices.Delete(s.requests, i, i+1)
		s.bytes -= len(request)
	}
	s.requests = append(s.requests, slices.Clone(request))
	s.bytes += len(request)
	if !l.count() || len(s.requests) > setupMax {
		l.stay(OutOfMemory)
	}
}
