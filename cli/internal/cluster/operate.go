package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// Operate sends an operator's command, such as "elect" or a four-letter word, to one server with the user's login. A server's
// refusal is a *top.RefusedError. For lack of admin rights, it also matches top.ErrNotOperator, and says how to get them.
func (c *Cluster) Operate(ctx context.Context, server, command string) (reply string, err error) {
	answer, err := c.askTop(ctx, server, top.Request{Op: top.OpCommand, Target: command, Login: c.topLogin()}, 2*remote.AskTime)
	_, refused := errors.AsType[*top.RefusedError](err)
	switch {
	case errors.Is(err, top.ErrNotOperator):
		return "", c.adviseAdminRights(err)
	case refused: // the server takes such commands only without a login, so it has not carried this one out
		reply, err = c.Asker().Operate(ctx, server, command)
	case err != nil:
		return "", fmt.Errorf("%s to %s: %w", command, server, err)
	default:
		reply = answer.Reply
	}
	if reason, refused := strings.CutPrefix(reply, wording.Refused); refused {
		return "", top.NewRefusedError(strings.TrimSpace(reason), nil)
	}
	if err == nil && reply == "" {
		return "", top.NewRefusedError("it closes the connection without an answer, as ZooKeeper does", top.ErrUnsupported)
	}
	return reply, err
}
