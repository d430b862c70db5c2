package shell

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// runElect requests an election through this machine's server, this session's server, or else the first server that
// replies. It then waits until a server leads.
func runElect(ctx context.Context, sh *shell, in *input) (result, error) {
	server, err := sh.electionServer(ctx)
	if err != nil {
		return result{}, err
	}
	to := serverzero.Internal(uint32(in.int("to")), server.HasZero && in.flags.Changed("to"))
	text, err := sh.cluster.Asker().Elect(ctx, sh.cluster.Operate, server, to)
	if errors.Is(err, top.ErrNotOperator) { // typically in a script that begins with 'start', another name for this command
		return result{}, fmt.Errorf("%s: servers elect a leader by themselves, so start is not needed; as for forcing an election, %w", server.Address, err)
	}
	if refusal, refused := errors.AsType[*top.RefusedError](err); refused {
		return result{}, fmt.Errorf("%s: %s", server.Address, serverzero.Reword(refusal.Error(), server.HasZero))
	}
	if err != nil {
		return result{}, fmt.Errorf("%s: %w", server.Address, err)
	}
	return result{text + "\n", text}, nil
}

// startPollInterval is how often the command tries servers that are still starting.
const startPollInterval = 250 * time.Millisecond

// electionServer returns the first server that replies. An election needs no session, so this cannot leave the wait for
// starting servers to cluster.Dial.
func (sh *shell) electionServer(ctx context.Context) (*remote.Self, error) {
	servers := sh.cluster.Servers
	if sh.client != nil {
		if s := sh.client.Server(); s != "" {
			servers = []string{s}
		}
	}
	servers = sh.cluster.LocalFirst(ctx, servers)
	for {
		var problems []error
		mayBeStarting := true
		for _, s := range servers {
			server, err := sh.cluster.Asker().Self(ctx, s)
			if err == nil {
				return server, nil
			}
			problems = append(problems, err)
			mayBeStarting = mayBeStarting && remote.MayBeStarting(err)
		}
		if !mayBeStarting {
			return nil, errors.Join(problems...)
		}
		if !sh.awaitsStart || !wait.For(startPollInterval, ctx.Done()) {
			return nil, sh.adviseWaiting(errors.Join(problems...))
		}
	}
}
