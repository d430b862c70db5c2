package source

import (
	"context"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/server/follower"
)

// ErrOnlyClientPort means that the servers do not send their data through the client port, and that no other port can be reached.
var ErrOnlyClientPort = follower.ErrOnlyClientPort

// openReaderOrFollower returns a Reader or a Follower. It needs the follower if no server lets this user copy through the client
// port, or if a lasting copy would then depend on one server.
func (r Request) openReaderOrFollower(ctx context.Context, dir string, admitted func()) (*pull.Reader, *follower.Follower, error) {
	cluster, encrypted, err := r.awaitReachableCluster(ctx)
	if err != nil {
		return nil, nil, err
	}
	reader, refusal := openReader(ctx, encrypted)
	if ctx.Err() != nil || refusal == nil && (!r.Lasting || !reader.LacksFailover(ctx)) {
		return reader, nil, refusal
	}
	started, err := follower.Start(ctx, follower.Request{
		Cluster:    cluster,
		Data:       dir,
		Errors:     r.Errors,
		Host:       r.Host,
		TLS:        r.tlsFlag(),
		ServerTLS:  r.keys.forServers,
		Login:      r.keys.login,
		OnAdmitted: admitted,
	})
	switch {
	case err == nil && refusal == nil:
		reader.Close()
	case refusal == nil:
		_, _ = fmt.Fprintln(r.Errors, "warning: only one server lets this command copy the data, so it waits whenever that server is down")
		return reader, nil, nil
	case err != nil && !errors.Is(refusal, pull.ErrUnsupported):
		// Only the text is kept, because the advice for this error would not help.
		return nil, nil, fmt.Errorf("%w\nJoining as a temporary follower has failed too: %s", refusal, err.Error())
	}
	return nil, started, err
}
