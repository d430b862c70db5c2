package operate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
)

// statusMayNotReturn is the exit status if the cluster could do without a server, but that server
// may not start again. Unlike a no, waiting does not change it.
const statusMayNotReturn = 4

// checkStopFlag returns an error unless the values of --may-stop name one server.
func checkStopFlag(values []string) error {
	if len(values) > 1 {
		return errors.New("--may-stop takes one server: stop it, then ask about the next")
	}
	for _, server := range values {
		if !isServerName(server) {
			return fmt.Errorf("--may-stop takes one server's number or HOST:PORT, not %q", server)
		}
	}
	return nil
}

// isServerName reports whether an argument is a number or HOST:PORT.
func isServerName(name string) bool {
	_, numberErr := strconv.ParseUint(name, 10, 32)
	_, _, addressErr := net.SplitHostPort(name)
	return numberErr == nil || addressErr == nil
}

func newStopCheck(env *cluster.Environment, c *cluster.Cluster, timeout time.Duration) *remote.StopCheck {
	check := &remote.StopCheck{Asker: remote.Asker{Dial: c.Dialer, TLS: c.Dialer != nil, Timeout: timeout}, Progress: env.Stderr}
	if c.LogsIn() {
		check.DialWithLogin = func(ctx context.Context, address string) (*client.Client, error) {
			return c.At([]string{address}).Dial(ctx, client.Options{})
		}
	}
	return check
}

// printStopVerdict implements status --may-stop. It returns nil only for a yes.
func printStopVerdict(ctx context.Context, env *cluster.Environment, check *remote.StopCheck, server string, output console.Format) error {
	answer, err := check.Ask(ctx, server)
	if errors.Is(err, remote.ErrUnknownServer) {
		return err
	}
	if err != nil {
		return cluster.Failed(err)
	}
	hasZero := diagnosis.HasZero(check.Servers)
	number, why := serverzero.Shown(answer.Number, hasZero), serverzero.Reword(wording.PrintableLine(answer.Why), hasZero)
	if output != console.Text {
		err = output.Write(env.Stdout, answer)
	} else if answer.MayStop {
		_, err = fmt.Fprintf(env.Stdout, "server %d may stop: %s\n", number, why)
	}
	if err != nil || answer.MayStop {
		return err
	}
	status := console.StatusFailed
	if answer.MayNotReturn {
		status = statusMayNotReturn
	}
	return console.Exit(status, fmt.Errorf("do not stop server %d: %s", number, why))
}
