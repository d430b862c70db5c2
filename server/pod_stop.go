package server

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/server/remote"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Kubernetes ends pods without regard for the quorum: a rolling update ignores disruption budgets,
// and pods that are down. So a server uses its grace period to wait until the cluster can do
// without it (design note "A pod waits until it may stop").

const (
	// leaveTimeout is how long a pod may wait. The chart's grace period is longer.
	leaveTimeout = 40 * time.Second
	// serviceLag is how long a service may still send new connections to a pod that is ending. The address of a pod that is gone
	// refuses nobody, so a client would wait there until its session had expired.
	serviceLag = 5 * time.Second
	// leaveEvery is how often it asks Kubernetes and the leader in that time.
	leaveEvery = 250 * time.Millisecond
)

// awaitSafeStop waits until this server may stop. If its pod is being removed permanently, that is when the cluster has
// removed the server, so that the others never count on a vote that can no longer come. Otherwise it is when writes can
// continue without it.
func (s *statefulSet) awaitSafeStop(n *node.Node, c *config.Config) {
	if s == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	time.Sleep(serviceLag) // first, so that the leader's answer is fresh; even if the server ends, because the pod's address must stay
	shutdown := podShutdown{id: c.ID, leaderSeen: time.Now()}
	dial := ownDialer(c)
	for lastLogged := ""; ; {
		replicas, _, err := s.scale(ctx)
		view := askCluster(ctx, n, dial)
		if ctx.Err() != nil {
			s.log.Warn().Str("why", lastLogged).Msg("stopping although the cluster may still need this server, because the pod's time is up")
			return
		}
		why := shutdown.mustStay(replicas, err, view, time.Now())
		if why == "" {
			return
		}
		if why != lastLogged {
			lastLogged = why
			s.log.Info().Str("why", why).Msg("waiting before this server stops")
		}
		if !wait.For(leaveEvery, n.Done()) {
			return
		}
	}
}

// clusterView is what a server that is about to stop has found out.
type clusterView struct {
	member bool
	voters int
	margin *wire.Margin // the leader's; nil if none has answered
}

// askCluster asks this server and its leader. encrypted is a dialer with TLS, or nil.
func askCluster(ctx context.Context, n *node.Node, encrypted client.Dialer) (view clusterView) {
	members, _ := wire.ParseEnsemble(n.Members()) // the node has written them
	self, err := remote.Asker{Dial: n.DialInternal, Timeout: remote.AskTime}.Self(ctx, thisProcess)
	if err != nil {
		return clusterView{member: true}
	}
	view.margin = self.Margin
	for _, m := range members {
		view.member = view.member || m.Number == self.Number
		if !m.Observer {
			view.voters++
		}
		if m.Number == self.Leader && m.Number != self.Number {
			view.margin = askMargin(ctx, self, encrypted)
		}
	}
	return view
}

// askMargin tries both kinds of connections, because the update that ends this pod may be the one that changes them.
func askMargin(ctx context.Context, self *remote.Self, encrypted client.Dialer) *wire.Margin {
	dialers := []client.Dialer{client.DefaultDialer}
	if encrypted != nil {
		dialers = slices.Insert(dialers, 0, encrypted)
	}
	for _, dial := range dialers {
		if answer := (remote.Asker{Dial: dial, Timeout: remote.AskTime}).Member(ctx, self, self.Leader); answer != nil {
			return answer.Margin
		}
	}
	return nil
}

// podShutdown decides whether a server whose pod ends must keep running for now.
type podShutdown struct {
	id         uint32
	replicas   int  // from the last answer of the Kubernetes API
	answered   bool // the API has answered at least once
	leaderSeen time.Time
}

// mustStay returns the reason to keep running, or "". replicas and failure are the result of the latest request to the API.
func (d *podShutdown) mustStay(replicas int, failure error, view clusterView, now time.Time) string {
	if failure == nil {
		d.replicas, d.answered = replicas, true
	}
	if view.margin != nil {
		d.leaderSeen = now
	}
	switch {
	case !view.member:
		return ""
	case isPermanentAPIError(failure): // as after the chart was uninstalled
		return ""
	case !d.answered && d.id > 1: // pod 0 is never removed permanently
		return fmt.Sprintf("cannot find out whether this pod ends for good: %v", failure)
	case d.answered && d.replicas == 0: // the whole cluster pauses
		return ""
	case d.answered && int(d.id) > d.replicas:
		return "this pod ends for good, and its server is still a member"
	case view.margin == nil && now.Sub(d.leaderSeen) < electionTimeout:
		return "no leader says whether the cluster can do without this server"
	}
	verdict := view.margin.Of(d.id)
	if verdict == nil || verdict.MayStop || view.voters < 3 { // fewer voters can never spare one
		return ""
	}
	return verdict.Why
}
