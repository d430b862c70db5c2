package kubernetes

import (
	"context"
	"errors"
	"slices"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// The node table lists the pods that existed when the chart was installed. Pods that were added later may have the
// cluster's data, so a pod with an empty volume bootstraps a cluster only together with all pods
// (design note "Members follow the replicas of a StatefulSet").

// ErrScaled makes the server start again, with a node table that has a row for each current pod.
var ErrScaled = errors.New("the number of pods has changed")

// DataDirHasCluster reports whether a data directory belongs to a cluster. It also returns true if the directory cannot be
// read, so that the server goes on to open it, and reports the error.
func DataDirHasCluster(dir string) bool {
	bound, err := datadir.IsBoundToCluster(vfs.OS{}, dir)
	return bound || err != nil
}

// maxPodCount returns how many pods may have data: the desired number of replicas, or the number of running pods if that is
// higher.
func (s *StatefulSet) maxPodCount(ctx context.Context) (int, error) {
	wanted, running, err := s.replicaCounts(ctx)
	if err == nil && wanted == 0 {
		err = errors.New("the StatefulSet has 0 replicas")
	}
	return max(wanted, running), err
}

// TableWithAllPodsIfNew returns the node table with which a server starts. If the data directory is empty, it waits until
// Kubernetes reports the number of pods, and adds a row for each pod that t lacks.
func (s *StatefulSet) TableWithAllPodsIfNew(ctx context.Context, c *config.Config, t *config.Table) (*config.Table, error) {
	if s == nil || DataDirHasCluster(c.Data) {
		return t, nil
	}
	var warnings loglimit.Limiter
	for {
		pods, err := s.maxPodCount(ctx)
		if err == nil {
			s.bootstrapPods = pods
			return withPods(t, c.StatefulSet, pods), nil
		}
		if ctx.Err() == nil && warnings.Allow() {
			s.log.Warn().Err(err).Msg("the data directory is empty, and other pods may have the cluster's data: " +
				"waiting until Kubernetes says how many there are")
		}
		if !wait.For(replicasEvery, ctx.Done()) {
			return nil, ctx.Err()
		}
	}
}

// withPods returns a copy of the table with a row for each of the given number of pods, as if its file listed them.
func withPods(t *config.Table, set string, pods int) *config.Table {
	listed := slices.DeleteFunc(slices.Clone(t.Rows), func(r config.Row) bool { return r.Line == 0 }) // see AddRowForNewPod
	if len(listed) == 0 {
		return t
	}
	extended, last := *t, listed[len(listed)-1]
	extended.Rows = listed
	for id := last.ID + 1; int(id) <= min(pods, podsMax); id++ {
		row := PodRow(&last, set, id)
		row.Line = last.Line
		extended.Rows = append(extended.Rows, row)
	}
	if own := t.Rows[len(t.Rows)-1]; extended.Row(own.ID) == nil { // a pod that is about to end
		extended.Rows = append(extended.Rows, own)
	}
	return &extended
}

// podsMax is the number of rows that a node table can have.
const podsMax = 1000

// WatchScalingBeforeBootstrap returns a channel that is closed if the number of pods changes before the server belongs to a cluster.
// The server must then start again, because with its old node table it could wait for pods that no longer exist.
func (s *StatefulSet) WatchScalingBeforeBootstrap(ended <-chan struct{}, dir string) <-chan struct{} {
	if s == nil || s.bootstrapPods == 0 {
		return nil
	}
	changed := make(chan struct{})
	go func() {
		for wait.For(replicasEvery, ended) {
			now, err := s.maxPodCount(context.Background())
			if DataDirHasCluster(dir) {
				return
			}
			if err == nil && now != s.bootstrapPods {
				s.log.Info().Int("pods", now).Msg("the number of pods has changed before the cluster was bootstrapped; starting again")
				close(changed)
				return
			}
		}
	}()
	return changed
}
