package dialect

import (
	"github.com/zabkeeper/zabkeeper/node/internal/output"
	"github.com/zabkeeper/zabkeeper/node/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ZooKeeper's C client reads the results of a multi whatever the reply's header says, and aborts its process if there are none. So
// a well-formed multi gets a result for each step, even if it is refused as a whole. The error also stays in the header, because kazoo
// raises an exception only for that, and its own recipes ignore the results (decision 32).

// CompleteRefusedMulti completes a reply with this error, if the request is a well-formed multi.
func (c *Client) CompleteRefusedMulti(r *pipeline.Request, reply output.Reply, code wire.ErrorCode) {
	if !r.Multi.WellFormed {
		return
	}
	failed := int32(0)
	if code == wire.ErrMarshalling { // the leader has refused it at a limit
		failed = r.Multi.FirstGrowing
	}
	if r.Forbidden != nil {
		failed = r.Forbidden.Step()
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
		reply.Set(wire.AppendMultiError(reply.Buffer(), result))
	}
	reply.Set(wire.AppendMultiEnd(reply.Buffer()))
}
