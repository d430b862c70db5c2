package clients

import (
	"github.com/zabkeeper/zabkeeper/node/internal/output"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ZooKeeper's C client reads the results of a multi whatever the reply's header says, and aborts its process if there are none. So
// a well-formed multi gets a result for each step, even if it is refused as a whole. The error also stays in the header, because kazoo
// raises an exception only for that, and its own recipes ignore the results (decision 32).

// refuseRequest answers a request with the error in r.code, after the earlier requests. mu is held.
func (c *Conn) refuseRequest(r *request, body []byte) {
	if r.op == wire.OpMulti {
		r.multi, _ = tree.CheckMulti(body) // a malformed one has no steps to answer
	}
	c.answerOrEnqueue(r)
}

// completeRefusedMulti completes a reply with this error, if the request is a well-formed multi. mu is held.
func (c *Conn) completeRefusedMulti(r *request, reply output.Reply, code wire.ErrorCode) {
	if !r.multi.WellFormed {
		return
	}
	failed := int32(0)
	if code == wire.ErrMarshalling { // the leader has refused it at a limit
		failed = r.multi.FirstGrowing
	}
	if r.forbidden != nil {
		failed = r.forbidden.step
	}
	if c.reader.Keeper { // ClickHouse ends its session if bytes follow an error
		if code != wire.ErrMarshalling {
			return
		}
		reply.Fail(wire.OK)
	}
	for i := range r.multi.Steps {
		result := wire.OK
		if i == failed {
			result = code
		} else if i > failed {
			result = wire.ErrRuntimeInconsistency
		}
		reply.Set(wire.AppendMultiError(reply.Buffer(), result))
	}
	reply.Set(wire.AppendMultiEnd(reply.Buffer()))
}
