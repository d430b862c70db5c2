package serve

import (
	"context"
	"io"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/server"
)

// Follower is a server in this process that follows a cluster without a vote.
type Follower = server.Follower

// TokenVariable passes a token to a server without showing it in process lists.
const TokenVariable = server.TokenVariable

// Functions that 0.3.0 had in this package.
var (
	LoadRunning  = server.LoadRunning
	AwaitOwnName = server.AwaitOwnName
)

// NewLogQueue is server.NewLogQueue.
//
// Deprecated: It can hold a line back until the next one. Write to its argument directly.
var NewLogQueue = server.NewLogQueue //nolint:staticcheck // released programs use it

// Invite creates a token, and its invitation in the cluster.
func Invite(ctx context.Context, c *cluster.Cluster, valid time.Duration) (server.Token, error) {
	return server.Invite(ctx, c, valid)
}

// NewLogger returns a logger that writes to out. The stream is where out leads: text for a terminal, JSON for others.
func NewLogger(l *config.Log, stream io.Writer, out io.Writer) (zerolog.Logger, error) {
	_, terminal := console.Terminal(stream)
	return server.NewLogger(l, terminal, out)
}
