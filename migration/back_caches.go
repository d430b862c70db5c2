package migration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// cachedTransactions is how many recent transactions a ZooKeeper keeps for followers that catch up
// (the default of commitLogCount).
const cachedTransactions = 500

// FlushCaches makes an ensemble that has just taken over commit transactions that change nothing,
// until each of its servers has cached only those of the ensemble's own epoch. What a server has
// cached as an observer has wrong zxids, so a follower that caught up from it could lose data.
func FlushCaches(ctx context.Context, dial client.Dialer, servers []string) error {
	for requests := cachedTransactions; ; {
		err := commitNothing(ctx, dial, servers, requests)
		if errors.Is(err, wire.ErrSessionClosedRequireSASLAuth) {
			requests = 0 // the start and the end of a session are transactions too
		}
		behind := lacksTransactions(ctx, dial, servers)
		if behind == "" {
			return nil
		}
		if !wait.For(time.Millisecond, ctx.Done()) {
			return fmt.Errorf("%s has not applied %d transactions: %w", behind, cachedTransactions, cmp.Or(err, ctx.Err()))
		}
	}
}

// commitNothing opens a session, and checks the root's version in the given number of requests.
// ZooKeeper logs such a request even if an ACL forbids it.
func commitNothing(ctx context.Context, dial client.Dialer, servers []string, requests int) error {
	session, err := client.Dial(ctx, client.Options{Servers: servers, Dialer: dial})
	if err != nil {
		return err
	}
	failures := make([]error, requests)
	var all sync.WaitGroup
	for i := range requests {
		all.Go(func() { _, failures[i] = session.Multi(ctx, new(client.Ops).Check("/", client.AnyVersion)) })
	}
	all.Wait()
	closeErr := session.Close(ctx)
	if i := slices.IndexFunc(failures, func(err error) bool { return errors.Is(err, wire.ErrSessionClosedRequireSASLAuth) }); i >= 0 {
		return failures[i]
	}
	return closeErr
}

// lacksTransactions returns a server that has applied too few transactions of the newest epoch, or "".
func lacksTransactions(ctx context.Context, dial client.Dialer, servers []string) string {
	applied := make([]zxid.Zxid, len(servers))
	for i, address := range servers {
		reply, _ := client.Ask(ctx, dial, address, "srvr") // a silent server has applied nothing
		applied[i] = remote.ParseSrvr(reply).Zxid
	}
	enough := zxid.New(slices.Max(applied).Epoch(), cachedTransactions)
	if i := slices.IndexFunc(applied, func(z zxid.Zxid) bool { return z < enough }); i >= 0 {
		return servers[i]
	}
	return ""
}
