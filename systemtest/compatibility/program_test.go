package compatibility

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// A program has as many clients as slots. The client in controlSlot creates the base node, and reads everything
// at the end.
const (
	slots       = 4
	controlSlot = 3
)

// base is the node below which programs work.
const base = "/d"

// quotaBase holds the quotas of the base.
const quotaBase = "/zookeeper/quota" + base

type stepKind int

const (
	stepConnect     stepKind = iota // a new session
	stepReconnect                   // the slot's session, on a new connection
	stepMoveSession                 // the same, while the old connection is open
	stepWrongPassword
	stepFutureZxid // reconnect with a zxid that no server has reached
	stepProbe      // a handshake with any values; a new session is closed at once
	stepDrop       // close the connection, keep the session
	stepExpire     // let the slot's session expire
	stepSend       // requests, all at once
	stepRestart    // restart zabkeeper, and close the connections to ZooKeeper
	stepKill       // kill both servers and start them
	stepDump       // read everything below the base, as the super user
)

// step is one step of a program. Session ids and zxids depend on the server, and are filled in when it runs.
type step struct {
	kind          stepKind
	slot          int
	timeoutMs     int32
	session       int64  // of stepProbe
	password      []byte // of stepProbe
	omitsReadOnly bool   // stepProbe sends no read-only byte
	requests      []request
	unordered     bool // events may arrive in any order
}

type relativeZxid int

const (
	relativeNone relativeZxid = iota
	relativeZero
	relativeSeen // the zxid that the session had seen at the end of its last connection
)

// request is one request of a step.
type request struct {
	xid      int32
	op       wire.OpCode
	body     []byte
	relative relativeZxid // replaces the first eight bytes of body
	text     string
	ends     bool // the client closes the connection afterwards if the server does not
	tags     tag
}

// tag marks a request for which the servers may give different answers.
type tag int

const (
	tagTruncated tag = 1 << iota
	tagMisplacedTTL
	tagUnanswered // ZooKeeper may not answer
)

func (s *step) String() string {
	names := map[stepKind]string{stepConnect: "connect", stepReconnect: "reconnect", stepMoveSession: "steal",
		stepWrongPassword: "wrong password", stepFutureZxid: "future zxid", stepProbe: "probe", stepDrop: "drop",
		stepExpire: "expire", stepRestart: "restart", stepKill: "kill and start", stepDump: "dump"}
	if s.kind != stepSend {
		return fmt.Sprintf("client %d: %s %d", s.slot, names[s.kind], s.timeoutMs)
	}
	var b strings.Builder
	for i := range s.requests {
		r := &s.requests[i]
		if i > 0 {
			b.WriteString("; ")
		}
		fmt.Fprintf(&b, "%s", r.text)
		if r.xid <= 0 {
			fmt.Fprintf(&b, " xid %d", r.xid)
		}
	}
	return fmt.Sprintf("client %d: %s", s.slot, b.String())
}

// writes reports whether the step may change something that other clients see.
func (s *step) writes() bool {
	if s.kind != stepSend {
		return true
	}
	for i := range s.requests {
		switch s.requests[i].op.Class() {
		case wire.ClassRead, wire.ClassWatch, wire.ClassSync:
		default:
			return true
		}
	}
	return false
}

// has reports whether the step sends one of these operations.
func (s *step) has(ops ...wire.OpCode) bool {
	return slices.ContainsFunc(s.requests, func(r request) bool { return slices.Contains(ops, r.op) })
}
