package dialect

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ZooKeeper's C client reads the results of a multi whatever the reply's header says, and aborts its process if there
// are none. So a well-formed multi gets a result for each step, even if it is refused as a whole. The error also stays
// in the header, because kazoo raises an exception only for an error in the header, and kazoo's recipes ignore the
// results of the steps (design note "Refusals suit the client libraries").

// CompleteErrorReply completes a reply whose header has this error.
func (c *Client) CompleteErrorReply(r *pipeline.Request, reply output.Reply, code wire.ErrorCode) {
	switch {
	case r.Multi.WellFormed:
		c.completeRefusedMulti(r, reply, code)
	case c.reader.Keeper && r.Op == wire.OpMulti && code == wire.ErrMarshalling:
		reply.Fail(wire.ErrUnimplemented) // it has a step that only ClickHouse Keeper knows
	case code == wire.ErrMarshalling:
		c.FailReply(reply, code)
	}
}

func (c *Client) completeRefusedMulti(r *pipeline.Request, reply output.Reply, code wire.ErrorCode) {
	failed := int32(0)
	if code == wire.ErrMarshalling { // the leader has refused it at a limit
		failed = r.Multi.FirstGrowing
	}
	if r.Forbidden != nil {
		failed = r.Forbidden.OperationIndex()
	}
	if c.reader.Keeper { // ClickHouse ends its session if bytes follow an error
		if code != wire.ErrMarshalling {
			return
		}
		reply.Fail(wire.OK)
	}
	for i := range r.Multi.Steps {
		result := wire.OK
		if i == failed {
			result = code
		} else if i > failed {
			result = wire.ErrRuntimeInconsistency
		}
		reply.SetBuffer(wire.AppendMultiError(reply.Buffer(), result))
	}
	reply.SetBuffer(wire.AppendMultiEnd(reply.Buffer()))
}
