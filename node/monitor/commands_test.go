package monitor

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestCommandsWithoutQuorum: only a server with ZooKeeper's files answers as little as ZooKeeper does.
func TestCommandsWithoutQuorum(t *testing.T) {
	for _, test := range []struct {
		command              string
		mode                 state.Mode
		status               int // with ZooKeeper's files
		withFiles, withTable string
	}{
		{"monitor", state.Closed, http.StatusInternalServerError, "not currently serving", `"znode_count"`},
		{"zabstate", state.Closed, http.StatusOK, `"voting" : false`, `"zabstate" : "election"`},
		{"leader", state.ReadOnly, http.StatusOK, "server is not initialized", `"is_leader" : false`},
		{"voting_view", state.ReadOnly, http.StatusOK, `"current_config" : {}`, `"client_address" : "a:2181"`},
	} {
		ask := func(files *memberlist.Files) *httptest.ResponseRecorder {
			m := ForStandIn(Options{MemberList: memberlist.Policy{ZooKeeper: files}}, func() Status {
				return Status{Mode: test.mode, Role: engine.Role{Mode: "looking"},
					Self: wire.ServerStatus{Voter: true, Members: []string{"server.1=a:1:2:participant;a:2181"}}}
			})
			w := httptest.NewRecorder()
			m.AdminCommandHandler("/commands", Trees{}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/commands/"+test.command, nil))
			return w
		}
		if w := ask(&memberlist.Files{}); w.Code != test.status || !strings.Contains(w.Body.String(), test.withFiles) {
			t.Errorf("%s with ZooKeeper's files: got %d, %.300s", test.command, w.Code, w.Body)
		}
		if w := ask(nil); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), test.withTable) {
			t.Errorf("%s with a node table: got %d, %.300s", test.command, w.Code, w.Body)
		}
	}
}

func TestPercentiles(t *testing.T) {
	var h latency.Histogram
	for range 97 {
		h.Add(100 * time.Microsecond)
	}
	for range 3 {
		h.Add(time.Second)
	}
	var f measurements
	f.addPercentiles("x", h)
	got := map[string]string{}
	f[0].forEachLine(func(name, value string) { got[name] = value })
	for name, wantZero := range map[string]bool{"p50_x": true, "p95_x": true, "p99_x": false, "p999_x": false} {
		if value, found := got[name]; !found || (value == "0") != wantZero {
			t.Errorf("%s: got %q", name, value)
		}
	}
}
