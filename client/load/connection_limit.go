package load

import (
	"context"
	"errors"
	"io"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// errHostLimit is the likely reason why a server hangs up on a new connection.
var errHostLimit = errors.New("may exceed a server's limit for one host (max_client_connections, maxClientCnxns)")

// releasePause gives servers the time to notice that connections were closed.
const releasePause = 200 * time.Millisecond

func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errno.Is(err, syscall.ECONNRESET) || errno.Is(err, syscall.EPIPE)
}

// acceptedConnections returns how many of the requested connections the servers accept from this host. It has to find
// out by connecting, because this host's other clients count toward the same limit. It reserves one connection per
// server for the run's own work, such as triggering watches.
func acceptedConnections(ctx context.Context, o Options) int {
	wait.For(releasePause, ctx.Done())
	var conns []*connection
	for i := range o.Connections {
		c, err := dial(ctx, o.server(i), &o, nil)
		if err != nil {
			break
		}
		conns = append(conns, c)
	}
	closeAll(conns)
	wait.For(releasePause, ctx.Done())
	return len(conns) - len(o.Servers)
}
