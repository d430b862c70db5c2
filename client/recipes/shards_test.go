package recipes_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

// shardInstance is a running instance with a session and a network of its own.
type shardInstance struct {
	c     *client.Client
	link  clienttest.Link
	stop  context.CancelFunc
	ended chan error
}

func (w *fixture) startShards(name string, partitions int, work func(context.Context, int, int64) error) *shardInstance {
	in := &shardInstance{link: clienttest.Link{Via: w.server.Dial}, ended: make(chan error, 1)}
	var err error
	in.c, err = client.DialService(w.Context(), client.Options{Servers: []string{"a:1"}, Dialer: in.link.Dial, OnState: func(client.StateChange) {}})
	require.NoError(w, err)
	var ctx context.Context
	ctx, in.stop = context.WithCancel(w.Context())
	go func() { in.ended <- recipes.NewShards(in.c, "/s", partitions, name).Run(ctx, work) }()
	return in
}

func (w *fixture) endShards(instances ...*shardInstance) {
	for _, in := range instances {
		in.stop()
		require.ErrorIs(w, <-in.ended, context.Canceled)
		w.close(in.c)
	}
}

// settledOwners waits for far less than a session timeout.
func (w *fixture) settledOwners(c *client.Client) (owners []recipes.Leader, shares map[string]int) {
	time.Sleep(2 * time.Second)
	owners, err := recipes.ShardOwners(w.Context(), c, "/s")
	require.NoError(w, err)
	shares = map[string]int{}
	for _, o := range owners {
		shares[o.Identifier]++
	}
	return owners, shares
}

func done(context.Context, int, int64) error { return nil }

func TestShardsMoveFewAndNeedNoExpiry(t *testing.T) {
	withFixture(t, func(w *fixture) {
		reader := w.dial()
		defer w.close(reader)
		a, b := w.startShards("a", 12, done), w.startShards("b", 12, done)
		before, shares := w.settledOwners(reader)
		require.Equal(w, map[string]int{"a": 6, "b": 6}, shares)

		c := w.startShards("c", 12, done)
		after, shares := w.settledOwners(reader)
		require.Equal(w, map[string]int{"a": 4, "b": 4, "c": 4}, shares)
		for partition, owner := range after {
			if owner.Identifier == "c" {
				require.Greater(w, owner.Token, before[partition].Token)
			} else {
				require.Equal(w, before[partition], owner)
			}
		}

		// An instance that is cut off, and whichever rank it has, does not hold up the others' hand-over.
		b.link.Cut()
		w.endShards(a)
		_, shares = w.settledOwners(reader)
		require.Equal(w, map[string]int{"b": 4, "c": 6, "": 2}, shares)
		w.server.ExpireSession(b.c.SessionID())
		_, shares = w.settledOwners(reader)
		require.Equal(w, map[string]int{"c": 12}, shares)
		b.link.Restore()
		time.Sleep(2 * time.Second)
		_, shares = w.settledOwners(reader)
		require.Equal(w, map[string]int{"b": 6, "c": 6}, shares)

		_, err := reader.DeleteAll(w.Context(), "/s", 1000)
		if err != nil { // the instances may have begun again already
			require.ErrorIs(w, err, client.ErrNotEmpty)
		}
		_, shares = w.settledOwners(reader)
		require.Equal(w, map[string]int{"b": 6, "c": 6}, shares)
		w.endShards(b, c)
	})
}

func TestAPartitionMovesOnlyWhenItsWorkHasReturned(t *testing.T) {
	withFixture(t, func(w *fixture) {
		finish := make(chan struct{})
		var a *shardInstance
		a = w.startShards("a", 2, func(ctx context.Context, partition int, _ int64) error {
			<-ctx.Done()
			if partition == 0 {
				<-finish
				// The work may still save its state.
				assert.NoError(w, recipes.Update(context.WithoutCancel(ctx), a.c, "/state", func([]byte) ([]byte, error) { return nil, nil }))
			}
			return ctx.Err()
		})
		synctest.Wait()
		a.stop()
		b := w.startShards("b", 2, done)
		owners, _ := w.settledOwners(b.c)
		require.Equal(w, []string{"a", "b"}, []string{owners[0].Identifier, owners[1].Identifier})
		require.Empty(w, a.ended)
		close(finish)
		_, shares := w.settledOwners(b.c)
		require.Equal(w, map[string]int{"b": 2}, shares)
		w.endShards(a, b)
	})
}

func TestShardsEndWithAMistake(t *testing.T) {
	withFixture(t, func(w *fixture) {
		broken := errors.New("the database is gone")
		for _, c := range []struct {
			partitions int
			want       error
		}{{4, broken}, {5, recipes.ErrPartitions}, {0, recipes.ErrPartitions}, {5000, recipes.ErrPartitions}} {
			in := w.startShards("a", c.partitions, func(context.Context, int, int64) error { return broken })
			require.ErrorIs(w, <-in.ended, c.want)
			require.Empty(w, w.names(in.c, "/s/members"))
			in.stop()
			w.close(in.c)
		}
	})
}

// An errgroup cancels its context with the first error, which may be that of an election whose session has expired.
func TestShardsEndWithTheirContextWhateverItsCause(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, err := client.DialService(w.Context(), client.Options{Servers: []string{"a:1"}, Dialer: w.server.Dial})
		require.NoError(w, err)
		defer w.close(c)
		ctx, fail := context.WithCancelCause(w.Context())
		err = recipes.NewShards(c, "/s", 1, "a").Run(ctx, func(context.Context, int, int64) error {
			fail(client.ErrSessionExpired)
			return nil
		})
		require.ErrorIs(w, err, context.Canceled)
	})
}
