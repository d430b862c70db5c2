package replace

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// No fence stops a ZooKeeper that has its log open. So a standalone server records where that log
// ended at the takeover, and serves only while it has all of its writes (design note "A server
// looks for a running ZooKeeper").

// watchEvery is how often WatchLog looks at the end of ZooKeeper's log.
const watchEvery = 250 * time.Millisecond

// recordedEnd returns where ZooKeeper's log ended at the takeover. The result ok is false for the
// member of an ensemble, and if the takeover has recorded no end.
func (p DataDirs) recordedEnd() (end zkfiles.LogEnd, ok bool) {
	text, _ := os.ReadFile(filepath.Join(p.Data, replacedFile)) // most servers have replaced nothing
	_, record, _ := bytes.Cut(text, []byte("\n"))
	ok = json.Unmarshal(record, &end) == nil
	return end, ok
}

// CheckLateWrites returns an error if ZooKeeper has changed znodes after this server took its place.
func (p DataDirs) CheckLateWrites() error {
	end, ok := p.recordedEnd()
	if !ok || !exists(filepath.Join(p.Data, datadir.IdentityFile)) {
		return nil
	}
	hasWrites := false
	now := end.ReadNewTransactions(p.logs(), func(txn *zookeeper.Transaction) { hasWrites = hasWrites || changesZnodes(txn) })
	if !hasWrites {
		return nil
	}
	return fmt.Errorf("%w: ZooKeeper kept running after this server had taken over at transaction 0x%x, and has writes up to 0x%x "+
		"that this server lacks. Stop ZooKeeper, and copy %s aside, because either choice drops the writes of one side. "+
		"To continue with zabkeeper's data, move %s aside. To continue with ZooKeeper's, remove %s and %s",
		ErrBoth, end.Zxid, now.Zxid, p.Data, strings.Join(slices.Compact([]string{folder(p.Data), p.logs()}), " and "),
		p.fenceFile(), filepath.Join(p.Data, datadir.IdentityFile))
}

// changesZnodes is false for a failed request, and for the start and the end of a session, which
// this server ends by itself.
func changesZnodes(txn *zookeeper.Transaction) bool {
	return txn.Op != wire.OpCreateSession && txn.Op != wire.OpCloseSession && txn.Op != wire.OpError
}

// WatchLog returns a channel that gets an error if ZooKeeper's log grows before ctx ends, or has
// late writes already. The channel is nil if there is no log to watch.
func (p DataDirs) WatchLog(ctx context.Context) <-chan error {
	end, ok := p.recordedEnd()
	if !ok {
		return nil
	}
	advance := func(from zkfiles.LogEnd) zkfiles.LogEnd {
		return from.ReadNewTransactions(p.logs(), func(*zookeeper.Transaction) {})
	}
	end = advance(end)
	grown := make(chan error, 1)
	go func() {
		err := p.CheckLateWrites()
		for err == nil {
			if !wait.For(watchEvery, ctx.Done()) {
				return
			}
			if advance(end) != end {
				err = cmp.Or(p.CheckLateWrites(), p.stillRuns())
			}
		}
		grown <- err
	}()
	return grown
}

func (p DataDirs) stillRuns() error {
	return fmt.Errorf("ZooKeeper still runs, because its log in %s grows; stop it first", p.logs())
}
