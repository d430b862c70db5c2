package proxy

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestStandInAnswersOperators asks for every word and admin command, with and without a ZooKeeper that leads.
func TestStandInAnswersOperators(t *testing.T) {
	const line = "server.2=b:1:2:participant;b:3"
	port := startProxy(t, wire.ServerStatus{Voter: true, Members: []string{line}}, nil, monitor.Options{Words: []string{"*"}, Conf: []string{"clientPort=1"}})
	port.SetTreeSummary(replace.Summary{Last: 0x100000002, Znodes: 7})
	leader := openUpstream("127.0.0.1:1")
	leader.id = 2
	admin := port.AdminHandler("/commands")
	get := func(path string) string {
		r := httptest.NewRecorder()
		admin.ServeHTTP(r, httptest.NewRequest(http.MethodGet, path, nil))
		return r.Body.String()
	}
	want := map[string]string{"srvr": "Zxid: 0x100000002\nMode: follower\nNode count: 7\n", "mntr": "zk_znode_count\t7\n", "conf": line,
		"wchs": "Total watches:0", "dump": "stands in", "oper elect\n": "refused", "stmk\x00\x00\x00\x00\x00\x00\x00\x09": "9",
		"ruok": "imok", "/commands/ruok": `"error" : null`, "/commands/leader": `"leader_ip" : "b"`, "/commands/stats": `"node_count" : 7`,
		"/commands/snapshot": "stands in", "/commands/dump": "stands in", "/": "stands in"}
	questions := slices.AppendSeq(strings.Fields("cons crst dirs envi gtmk hash isro self srst stat wchc wchp"), maps.Keys(want))
	questions = append(questions, regexp.MustCompile(`/commands/\w+`).FindAllString(get("/commands"), -1)...)
	for _, to := range []*upstream{nil, leader} {
		port.forwardTo(to)
		for _, q := range questions {
			var got string
			if q[0] == '/' {
				got = get(q)
			} else {
				got, _ = client.Ask(t.Context(), client.DefaultDialer, port.address, q)
			}
			if got == "" || to != nil && !strings.Contains(got, want[q]) {
				t.Errorf("%q, with a leader: %t: got %q, want %q", q, to != nil, got, want[q])
			}
		}
	}
}
