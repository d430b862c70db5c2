package cli

import (
	"strings"
	"testing"
)

// TestOnlyAYesIsAYes: status --may-stop exits with 0 only if the leader has said so after a roll call.
func TestOnlyAYesIsAYes(t *testing.T) {
	const (
		old = `{"number":1,"leader":1,"serving":true}`
		yes = `{"number":1,"leader":1,"serving":true,"margin":{"servers":[{"number":2,"may_stop":true,"why":"fine"}]}}`
		no  = `{"number":1,"leader":1,"serving":true,"margin":{"servers":[{"number":2,"why":"server 3 lags"}]}}`
	)
	for _, c := range []struct {
		mode, self, roll, server string
		status                   int
		want                     string
	}{
		{"leader", yes, yes, "2", 0, "server 2 may stop: fine\n"},
		{"leader", yes, no, "2", 1, "do not stop server 2: server 3 lags\n"},
		{"leader", yes, "", "2", 1, "no longer leads"},
		{"leader", yes, `{"number":1,"leader":3}`, "2", 1, "no longer leads"},
		{"leader", old, yes, "2", 1, "only zabkeeper 0.4.0 or later can answer"},
		{"follower", yes, yes, "2", 1, "cannot tell whether server 2 may stop: no server leads"},
		{"leader", yes, yes, "7", 2, "has no server 7"},
		{"leader", yes, yes, "127.0.0.1:1", 2, "has no server 127.0.0.1:1"},
		{"leader", yes, yes, "", 2, "one server's number"},
		{"leader", yes, yes, "2,3", 2, "one server's number"},
	} {
		s, address := newServer(t)
		s.Word("srvr", "Zookeeper version: 3.9.3-zabkeeper-0.3.0\nZxid: 0x100000001\nMode: "+c.mode+"\n")
		s.Word("self", c.self)
		s.Word("roll", c.roll)
		if status, stdout, stderr := run("", "status", address, "--may-stop", c.server); status != c.status || !strings.Contains(stdout+stderr, c.want) {
			t.Errorf("%+v: got %d, %s%s", c, status, stdout, stderr)
		}
	}
}
