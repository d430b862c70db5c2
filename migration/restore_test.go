package migration

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestRestoreEndsSessionsAndRaisesZxids(t *testing.T) {
	ctx, servers := t.Context(), []string{embedded.Start(t)}
	holder, err := client.Dial(ctx, client.Options{Servers: servers, SessionTimeout: 30 * time.Second})
	require.NoError(t, err)
	defer holder.Close(ctx)
	_, err = holder.Create(ctx, "/leader", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	c := copierFor(t, servers...)
	c.Replace = true
	var messages []string
	seen := int64(zxid.New(70_000, 5))
	err = c.Restore(&Restoration{Zxid: 7, Above: seen, Wait: time.Millisecond, Say: func(text string) { messages = append(messages, text) },
		Fill: func(to zookeeper.Receiver) error {
			return to.Node(&wire.MirrorNode{Path: []byte("/old"), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))})
		}})
	require.NoError(t, err)
	if len(messages) != 1 || !strings.Contains(messages[0], "up to 30s") {
		t.Errorf("the restore said %q", messages)
	}
	for err = client.ErrConnectionLoss; errors.Is(err, client.ErrConnectionLoss); {
		err = holder.Sync(ctx, "/")
	}
	if !errors.Is(err, client.ErrSessionExpired) {
		t.Errorf("the holder's session: %v", err)
	}
	next, err := client.Dial(ctx, client.Options{Servers: servers})
	require.NoError(t, err)
	defer next.Close(ctx)
	if _, stat, err := next.Create2(ctx, "/old/leader", nil, client.CreateOptions{}); err != nil || stat.Czxid <= seen {
		t.Errorf("the next token is 0x%x, after 0x%x: %v", stat.Czxid, seen, err)
	}
}

// TestRestoreKeepsASessionWithTheIDOfItsOwn: a restored session can have the same id as the Copier's own. Closing the Copier
// must not end the restored one.
func TestRestoreKeepsASessionWithTheIDOfItsOwn(t *testing.T) {
	ctx, c := t.Context(), copierFor(t, embedded.Start(t))
	err := c.Restore(&Restoration{Fill: func(to zookeeper.Receiver) error {
		id := uint64(c.client.SessionID())
		return errors.Join(to.Session(&wire.MirrorSession{ID: id, TimeoutMs: 600_000}),
			to.Node(&wire.MirrorNode{Path: []byte("/lock"), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Kind: wire.NodeEphemeral, Owner: id}))
	}})
	if c.Close(); err != nil {
		t.Fatal(err)
	}
	k, err := c.dial(ctx)
	require.NoError(t, err)
	defer k.Close(ctx)
	if _, found, err := k.Exists(ctx, "/lock"); !found {
		t.Errorf("the session has lost its znode: %v", err)
	}
}

func TestZxidFloorGrowsWithTheAgeOfTheState(t *testing.T) {
	at := time.Now()
	r, before := Restoration{Zxid: int64(zxid.New(5, 9)), At: at}, zxid.New(1000, 0)
	for _, age := range []time.Duration{-time.Hour, time.Second, 2 * time.Second, time.Hour, time.Hour + time.Minute, 5 * 365 * 24 * time.Hour} {
		floor, err := r.zxidFloor(at.Add(age))
		if err != nil || floor <= before || floor >= 1<<53 {
			t.Errorf("after %v: %v, %v; before it was %v", age, floor, err, before)
		}
		before = floor
	}
	r.Above = int64(zxid.New(zxid.EpochMax-10, 0))
	if floor, err := r.zxidFloor(at); err == nil {
		t.Errorf("%v leaves no epochs", floor)
	}
}

func TestZxidFloorDoesNotAddUpJumps(t *testing.T) {
	now := time.Now()
	r := Restoration{Zxid: int64(zxid.New(5, 9)), At: now.Add(-24 * time.Hour)}
	forAge, err := r.zxidFloor(now)
	require.NoError(t, err)

	r.LastEpoch = 7
	floor, err := r.zxidFloor(now)
	require.NoError(t, err)
	require.Equal(t, forAge, floor)

	r.LastEpoch = forAge.Epoch() + 1
	floor, err = r.zxidFloor(now)
	require.NoError(t, err)
	require.Equal(t, r.LastEpoch+1000, floor.Epoch())
}
