package kubernetes

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestWhenAPodMustStay(t *testing.T) {
	verdict := func(voters int, mayStop bool) clusterView {
		return clusterView{member: true, voters: voters,
			margin: &wire.Margin{Servers: []wire.StopVerdict{{Number: 2, MayStop: mayStop, Why: "no quorum would remain"}}}}
	}
	spare, needed, leaderless := verdict(3, true), verdict(3, false), clusterView{member: true, voters: 3}
	for _, test := range []struct {
		name     string
		replicas int
		failure  error
		view     clusterView
		waited   time.Duration
		want     string
	}{
		{"an update", 3, nil, spare, 0, ""},
		{"an update while a pod is down", 3, nil, needed, 0, "no quorum"},
		{"an update of two pods", 2, nil, verdict(2, false), 0, ""},
		{"an election", 3, nil, leaderless, time.Second, "no leader"},
		{"no quorum anyway", 3, nil, leaderless, remote.ElectionTimeout, ""},
		{"a pause", 0, nil, needed, 0, ""},
		{"fewer replicas", 1, nil, spare, 0, "still a member"},
		{"removed", 1, nil, clusterView{}, 0, ""},
		{"a busy API", 0, &apiError{status: http.StatusTooManyRequests}, spare, 0, "cannot find out"},
		{"no API", 0, errors.New("connection refused"), spare, 0, "cannot find out"},
		{"uninstalled", 0, &apiError{status: http.StatusNotFound}, needed, 0, ""},
	} {
		began := time.Now()
		d := podShutdown{id: 2, leaderSeen: began}
		got := d.reasonToKeepRunning(test.replicas, test.failure, test.view, began.Add(test.waited))
		if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
