package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
)

const (
	partitions     = 32
	sessionTimeout = 3 * time.Second
)

// database stands for what the jobs write to. It accepts a job unless it has seen a higher token.
type database struct {
	t     *testing.T
	mu    sync.Mutex
	next  [partitions]int
	token [partitions]int64
	owner [partitions]string
}

var errFenced = errors.New("a later owner has written")

func (d *database) write(owner string, partition, offset int, token int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if token < d.token[partition] {
		return errFenced
	}
	if token == d.token[partition] {
		assert.Equal(d.t, d.owner[partition], owner, "two owners of partition %d have the same token", partition)
	}
	// Only the last job may be repeated. So no former owner has moved the offset, in either direction.
	assert.Contains(d.t, []int{d.next[partition] - 1, d.next[partition]}, offset, "partition %d", partition)
	d.next[partition], d.token[partition], d.owner[partition] = offset+1, token, owner
	return nil
}

func (d *database) progress() [partitions]int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.next
}

// instance is a run of the service. While paused is locked, its jobs hang between their read and their write.
type instance struct {
	link   clienttest.Link
	paused sync.RWMutex
	stop   context.CancelFunc
}

// service is all instances, their servers and their database.
type service struct {
	*testing.T
	cluster  *embedded.Cluster
	observer *client.Client
	database database
	live     map[string]*instance
	running  sync.WaitGroup
}

func (s *service) start(name string) {
	in := new(instance)
	ctx, stop := context.WithCancel(s.Context())
	in.stop, s.live[name] = stop, in
	options := client.Options{Servers: s.cluster.Addresses(), Dialer: in.link.Dial, SessionTimeout: sessionTimeout, OnState: func(client.StateChange) {}}
	s.running.Go(func() {
		err := run(ctx, options, name, partitions, 100*time.Millisecond, func(partition, offset int, token int64) error {
			in.paused.RLock()
			defer in.paused.RUnlock()
			return s.database.write(name, partition, offset, token)
		})
		assert.ErrorIs(s, err, context.Canceled, name)
	})
}

// without takes an instance out of those that should have a share.
func (s *service) without(name string) *instance {
	defer delete(s.live, name)
	return s.live[name]
}

// settles waits until the live instances have even shares, and every partition has made progress.
func (s *service) settles(when string) {
	s.Helper()
	before := s.database.progress()
	require.EventuallyWithT(s, func(t *assert.CollectT) {
		owners, err := recipes.ShardOwners(s.Context(), s.observer, "/jobs/shards")
		require.NoError(t, err)
		shares, now := map[string]int{}, s.database.progress()
		for partition, owner := range owners {
			shares[owner.Identifier]++
			require.Greater(t, now[partition], before[partition]+1)
		}
		require.ElementsMatch(t, slices.Collect(maps.Keys(s.live)), slices.Collect(maps.Keys(shares)))
		counts := slices.Collect(maps.Values(shares))
		require.LessOrEqual(t, slices.Max(counts)-slices.Min(counts), 1)
	}, 2*time.Minute, 100*time.Millisecond, when)
}

func TestJobsSurvive(t *testing.T) {
	for _, instances := range []int{3, 5, 30} {
		t.Run(fmt.Sprint(instances, " instances"), func(t *testing.T) {
			if testing.Short() && instances != 5 {
				t.Skip("-short runs only five instances; 'make test' runs all")
			}
			s := &service{T: t, cluster: embedded.StartCluster(t, 3), database: database{t: t}, live: map[string]*instance{}}
			var err error
			s.observer, err = client.DialService(t.Context(), client.Options{Servers: s.cluster.Addresses()})
			require.NoError(t, err)
			t.Cleanup(func() {
				s.running.Wait()
				assert.NoError(t, s.observer.Close(context.Background()))
			})
			for i := range instances {
				s.start(strconv.Itoa(i))
			}
			s.settles("at first")
			s.goesThroughFaults()
		})
	}
}

func (s *service) goesThroughFaults() {
	s.without("0").stop()
	s.start("new")
	s.settles("after one has stopped, and one has started")

	killed := s.without("1")
	killed.link.Cut()
	killed.stop()
	leader := s.cluster.Leader()
	s.cluster.Stop(leader)
	s.settles("after an instance and the leading server were killed")
	s.cluster.Start(leader)

	frozen := s.without("2")
	frozen.paused.Lock()
	resume := sync.OnceFunc(frozen.paused.Unlock)
	defer resume()
	frozen.link.Cut()
	s.settles("while one is paused")
	frozen.link.Restore()
	resume()
	s.live["2"] = frozen
	s.settles("after the pause")

	cut := s.without("new")
	cut.link.Cut()
	s.settles("while one is cut off")
	cut.link.Restore()
	s.live["new"] = cut
	for server := range 3 {
		s.cluster.Stop(server)
	}
	for server := range 3 {
		s.cluster.Start(server)
	}
	s.settles("after all servers have restarted")
}
