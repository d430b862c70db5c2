package replica

import (
	"math"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/leaderport"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Kinds of messages that a follower's replica sends to its leader's over the broadcast's links.
const (
	// TransactionRequest carries clients' framed transactions. Seq is the last record that the sender has applied.
	TransactionRequest zab.Kind = leaderport.TransactionRequest
	// SessionTouch carries the sessions whose clients were active recently, as u64 each; see also tree.LoginRefusedMark.
	SessionTouch zab.Kind = leaderport.SessionTouch
	// ElectionCall asks the leader to step down, so that a new election starts.
	ElectionCall zab.Kind = leaderport.ElectionCall
	// HandOverCall asks the leader to transfer its leadership to the server in Seq.
	HandOverCall zab.Kind = leaderport.HandOverCall
)

// KindName returns the name of any message on leader_port in logs and documentation.
func KindName(k zab.Kind) string {
	if name := leaderport.Name(uint8(k)); name != "" {
		return name
	}
	return k.String()
}

// HandleMessage handles a message from leader_port.
func (r *Replica) HandleMessage(id zab.LinkID, m *zab.Message) {
	switch m.Kind {
	case TransactionRequest, SessionTouch, ElectionCall, HandOverCall:
		if r.core.IsFollower(id) {
			r.handleFollowerMessage(m)
		}
	case digestRequest, digestReport, digestMismatch:
		r.handleDigestMessage(id, m)
	default:
		r.core.Step(id, m)
	}
}

// handleFollowerMessage handles a message that a follower's replica has sent to this leader's.
func (r *Replica) handleFollowerMessage(m *zab.Message) {
	switch m.Kind {
	case TransactionRequest:
		tree.EachFramed(m.Payload, func(txn []byte) {
			r.proposeOrQueue(r.refuseIfStaleAttach(txn, zxid.Zxid(m.Seq)))
		})
	case SessionTouch:
		r.touchEncodedSessions(m.Payload)
	case ElectionCall:
		r.scheduleStepDownForElection()
	case HandOverCall:
		if m.Seq <= math.MaxUint32 {
			r.core.HandOver(zxid.ServerID(m.Seq), transferReason)
		}
	default: // the other kinds belong to the broadcast
	}
}

// Submit orders a transaction or forwards it to the leader. It may be lost with the leader, or with the link to it.
func (r *Replica) Submit(txn []byte) {
	if r.core.Role() == zab.Leading {
		r.proposeOrQueue(txn)
		return
	}
	// Send the waiting transactions first if this one is long, or would make their message too large. A long
	// transaction needs a new buffer, and any transactions that still waited would have to be copied into it.
	if len(txn) > forwardChunkBytes || len(r.forward)+len(txn) > forwardBytesMax {
		r.forwardToLeader()
	}
	if need := len(r.forward) + tree.FramedBytes(txn); need > cap(r.forward) {
		chunk := make([]byte, 0, max(need, 2*len(r.forward), forwardChunkBytes))
		r.forward = append(chunk, r.forward...)
	}
	r.forward = tree.Frame(r.forward, txn)
}

// forwardChunkBytes is the minimum size of a buffer for forwarded transactions. Consecutive short messages share one
// buffer.
const forwardChunkBytes = 64 << 10

// forwardBytesMax limits a message of forwarded transactions; a single larger transaction is still sent.
const forwardBytesMax = 1 << 20

// forwardToLeader sends the transactions that wait for the leader.
func (r *Replica) forwardToLeader() {
	if len(r.forward) == 0 {
		return
	}
	r.core.SendToLeader(zab.Message{Kind: TransactionRequest, Seq: uint64(r.state.Zxid), Payload: slices.Clip(r.forward)})
	r.forward = r.forward[len(r.forward):] // the message owns these bytes now
}
