package upgrades_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const writers = 4

// load is a few clients that write all the time, each in one session.
type load struct {
	t       *testing.T
	cluster *processes.Cluster
	stop    atomic.Bool
	wg      sync.WaitGroup
	clients [writers]*client.Client
	written [writers]atomic.Int64 // acknowledged writes
}

func startLoad(t *testing.T, cluster *processes.Cluster) *load {
	t.Helper()
	l := &load{t: t, cluster: cluster}
	for i := range l.clients {
		session := processes.Connect(t, client.Options{Servers: cluster.Addresses(), SessionTimeout: 40 * time.Second})
		l.clients[i] = session
		l.mustCreate(session, fmt.Sprintf("/member-%d", i), client.ModeEphemeral)
		l.mustCreate(session, fmt.Sprintf("/writer-%d", i), client.ModePersistent)
		l.wg.Go(func() { l.write(i) })
	}
	t.Cleanup(func() {
		l.stop.Store(true)
		l.wg.Wait()
	})
	return l
}

func (l *load) mustCreate(session *client.Client, path string, mode client.CreateMode) {
	l.t.Helper()
	_, err := session.Create(l.t.Context(), path, nil, client.CreateOptions{Mode: mode})
	require.NoError(l.t, err)
}

func child(writer int, number int64) string { return fmt.Sprintf("/writer-%d/%08d", writer, number) }

func (l *load) write(i int) {
	for !l.stop.Load() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		_, err := l.clients[i].Create(ctx, child(i, l.written[i].Load()), []byte("x"), client.CreateOptions{})
		cancel()
		switch {
		case err == nil || errors.Is(err, client.ErrNodeExists): // ErrNodeExists: an earlier attempt succeeded, but its reply was lost
			l.written[i].Add(1)
		case !errors.Is(err, client.ErrConnectionLoss):
			l.t.Errorf("writer %d: %v", i, err)
			return
		}
	}
}

// awaitProgress waits until each client has written more.
func (l *load) awaitProgress(format string, args ...any) {
	l.t.Helper()
	var wanted [writers]int64
	for i := range l.written {
		wanted[i] = l.written[i].Load() + 200 // enough for all clients together to cause a snapshot
	}
	for i, want := range wanted {
		processes.Eventually(l.t, "writes are acknowledged "+fmt.Sprintf(format, args...),
			func() bool { return l.written[i].Load() >= want || l.t.Failed() })
	}
	if l.t.Failed() {
		l.t.FailNow()
	}
}

// finish ends the load. Every server must have all acknowledged writes, and no session may have expired.
func (l *load) finish() {
	l.t.Helper()
	l.stop.Store(true)
	l.wg.Wait()
	l.cluster.Settle()
	total := int64(0)
	for _, server := range l.cluster.Servers {
		session := processes.Connect(l.t, client.Options{Servers: []string{server.Client}})
		for i := range l.written {
			have := map[string]bool{}
			names, err := session.Children(l.t.Context(), fmt.Sprintf("/writer-%d", i))
			require.NoError(l.t, err)
			for _, name := range names {
				have[fmt.Sprintf("/writer-%d/%s", i, name)] = true
			}
			for n := range l.written[i].Load() {
				if !have[child(i, n)] {
					l.t.Fatalf("server %d lacks %s, which was acknowledged", server.ID, child(i, n))
				}
			}
			total += l.written[i].Load()
			member, exists, err := session.Exists(l.t.Context(), fmt.Sprintf("/member-%d", i))
			if err != nil || !exists || member.EphemeralOwner != l.clients[i].SessionID() {
				l.t.Fatalf("server %d has lost session 0x%x: %+v, %v", server.ID, l.clients[i].SessionID(), member, err)
			}
		}
	}
	l.t.Logf("each server has all %d acknowledged writes and %d sessions", total/int64(len(l.cluster.Servers)), writers)
}
