package dialect

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/wire"
)

// All replicated tables of a ClickHouse share one session. ClickHouse ends it if the connection closes, or if the header of a reply has
// ErrMarshalling. ErrBadArguments fails only one query.

// SurvivesReconnect reports whether the client continues its session on a new connection.
func (c *Client) SurvivesReconnect() bool { return !c.reader.Keeper }

// FailReply replaces a reply by an error. ErrMarshalling would end the session of ClickHouse, so ClickHouse gets
// ErrBadArguments in its place.
func (c *Client) FailReply(reply output.Reply, code wire.ErrorCode) {
	if c.reader.Keeper && code == wire.ErrMarshalling {
		code = wire.ErrBadArguments
	}
	reply.Fail(code)
}
