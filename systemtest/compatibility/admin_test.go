package compatibility

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// withAdmin is a server and the port of its admin server.
type withAdmin struct {
	*Server
	port int
}

func newWithAdmin(t *testing.T, kind string) withAdmin {
	t.Helper()
	port := processes.FreePorts(t, 1)[0]
	return withAdmin{New(t, kind, Configuration{Lines: fmt.Sprintf(adminLines, port)}), port}
}

// ask returns the JSON answer to an admin command.
func ask(t *testing.T, port int, command string) map[string]any {
	t.Helper()
	status, text := overHTTP(t, http.MethodGet, port, "/commands/"+command, "", "")
	var answer map[string]any
	if err := json.Unmarshal([]byte(text), &answer); err != nil || status != http.StatusOK {
		t.Fatalf("%s: status %d, %v: %.300s", command, status, err, text)
	}
	return answer
}

func overHTTP(t *testing.T, method string, port int, path, authorization, body string) (status int, text string) {
	t.Helper()
	// ZooKeeper opens this port after the one for clients.
	processes.Eventually(t, "the admin server answers", func() bool {
		r, err := http.NewRequestWithContext(t.Context(), method, fmt.Sprintf("http://127.0.0.1:%d%s", port, path),
			strings.NewReader(body))
		require.NoError(t, err)
		if authorization != "" {
			r.Header.Set("Authorization", authorization)
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		status, text = resp.StatusCode, string(answer)
		return err == nil
	})
	return status, text
}

// shape is the type of a JSON value; for an object, with its field names. All names that are numbers
// (ids) count as one.
func shape(v any) string {
	switch v := v.(type) {
	case map[string]any:
		var fields []string
		for name, value := range v {
			fields = append(fields, number.ReplaceAllString(name, "N")+":"+shape(value))
		}
		slices.Sort(fields)
		return "{" + strings.Join(slices.Compact(fields), " ") + "}"
	case []any:
		if len(v) == 0 {
			return "[]"
		}
		return "[" + shape(v[0]) + "]"
	case nil:
		return "null"
	}
	return fmt.Sprintf("%T", v)
}

var number = regexp.MustCompile(`^-?[0-9]+$`)

// TestAdminServer compares the JSON of every command with ZooKeeper's, field by field.
func TestAdminServer(t *testing.T) {
	theirs, own := newWithAdmin(t, ZooKeeper), newWithAdmin(t, Zabkeeper)
	for _, s := range []withAdmin{own, theirs} {
		u := connect(t, s.Server)
		u.mustCreate("/e", "", wire.FlagEphemeral)
		u.read(wire.OpGetData, "/e", true)
	}
	_, list := overHTTP(t, http.MethodGet, theirs.port, "/commands", "", "")
	_, ours := overHTTP(t, http.MethodGet, own.port, "/commands", "", "")
	for line := range strings.Lines(list) {
		if !strings.Contains(ours, line) {
			t.Errorf("the list of commands lacks %s", line)
		}
	}
	for _, m := range regexp.MustCompile(`>([a-z_]+)<`).FindAllStringSubmatch(list, -1) {
		command := m[1]
		switch command {
		case "monitor", "environment", "system_properties": // monitor is compared below, the others are Java's
			continue
		case "restore", "snapshot", "shed_connections": // they need a login, and have tests of their own
			continue
		}
		got, want := shape(ask(t, own.port, command)), shape(ask(t, theirs.port, command))
		if command == "dump" { // ZooKeeper lists expiry times at which no session expires
			got, want = strings.ReplaceAll(got, "[float64]", "[]"), strings.ReplaceAll(want, "N:[] N:[float64]", "N:[]")
			want = strings.ReplaceAll(want, "[float64]", "[]")
		}
		if got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", command, got, want)
		}
	}
	for _, path := range []string{"/commands/nonesuch", "/commands/stmk?traceMask=7", "/commands/gtmk"} {
		_, got := overHTTP(t, http.MethodGet, own.port, path, "", "")
		_, want := overHTTP(t, http.MethodGet, theirs.port, path, "", "")
		equal(t, path, got, want)
	}
	// Zabbix's template "Zookeeper by HTTP" reads these values of monitor.
	values, reference := ask(t, own.port, "monitor"), ask(t, theirs.port, "monitor")
	for name := range strings.FieldsSeq(zabbixNames) {
		if shape(values[name]) != shape(reference[name]) {
			t.Errorf("monitor: %s is %v, ZooKeeper has %v", name, values[name], reference[name])
		}
	}
	checkShedding(t, own)
}

const zabbixNames = `
	server_state uptime version approximate_data_size max_file_descriptor_count open_file_descriptor_count
	outstanding_requests commit_count diff_count snap_count looking_count num_alive_connections global_sessions
	local_sessions connection_drop_count connection_rejected connection_revalidate_count revalidate_count
	max_latency min_latency avg_latency znode_count ephemerals_count watch_count packets_sent packets_received
	bytes_received_count avg_election_time cnt_election_time avg_fsynctime cnt_fsynctime avg_snapshottime
	cnt_snapshottime`

var ownedByLoopback = wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "ip", ID: "127.0.0.1"}}

// checkShedding checks that only an administrator can close connections.
func checkShedding(t *testing.T, s withAdmin) {
	t.Helper()
	const path = "/commands/shed_connections"
	if status, text := overHTTP(t, http.MethodPost, s.port, path, "ip", `{"percentage":100}`); status != http.StatusForbidden {
		t.Errorf("while the root node is open: status %d: %s", status, text)
	}
	equal(t, "setACL", connect(t, s.Server).setACL("/", -1, ownedByLoopback), wire.OK)
	for _, test := range []struct {
		authorization, body string
		status              int
	}{{"", `{"percentage":50}`, 401}, {"nonesuch x", `{"percentage":50}`, 401}, {"ip", `{"percentage":101}`, 400},
		{"ip", `{}`, 400}, {"ip", `{"percentage":100}`, 200}} {
		status, text := overHTTP(t, http.MethodPost, s.port, path, test.authorization, test.body)
		if status != test.status {
			t.Errorf("%q %s: status %d, want %d: %s", test.authorization, test.body, status, test.status, text)
		}
	}
	if status, _ := overHTTP(t, http.MethodGet, s.port, path, "", ""); status != http.StatusMethodNotAllowed {
		t.Errorf("GET of %s: status %d", path, status)
	}
	u := connect(t, s.Server)
	equal(t, "setACL", u.setACL("/", -1, wire.WorldAnyone(wire.PermRead)), wire.OK)
	status, text := overHTTP(t, http.MethodPost, s.port, path, "ip", `{"percentage":100}`)
	if status != http.StatusForbidden {
		t.Errorf("without permissions on the root node: status %d: %s", status, text)
	}
}

// TestAdminServerCopiesTrees checks that a snapshot restores the state in which it was taken, and that a
// damaged one changes nothing.
func TestAdminServerCopiesTrees(t *testing.T) {
	s := newWithAdmin(t, Zabkeeper)
	const take, put = "/commands/snapshot", "/commands/restore"
	session := connect(t, s.Server)
	session.mustCreate("/kept", "one", wire.FlagPersistent)
	equal(t, "setACL", session.setACL("/", -1, ownedByLoopback), wire.OK)
	for _, authorization := range []string{"", "nonesuch x"} {
		for method, path := range map[string]string{http.MethodGet: take, http.MethodPost: put} {
			if status, text := overHTTP(t, method, s.port, path, authorization, ""); status != http.StatusUnauthorized {
				t.Errorf("%s with %q: status %d: %s", path, authorization, status, text)
			}
		}
	}
	status, snapshot := overHTTP(t, http.MethodGet, s.port, take, "ip", "")
	if status != http.StatusOK || !strings.HasPrefix(snapshot, "ZKSN") {
		t.Fatalf("snapshot: status %d: %.100q", status, snapshot)
	}
	session.set("/kept", "two", -1)
	session.mustCreate("/later", "", wire.FlagPersistent)
	for _, damaged := range []string{"", "nonsense", snapshot[:len(snapshot)-1], strings.Replace(snapshot, "one", "eno", 1)} {
		status, text := overHTTP(t, http.MethodPost, s.port, put, "ip", damaged)
		if status != http.StatusInternalServerError || !strings.Contains(text, "damaged") {
			t.Errorf("a damaged snapshot: status %d: %s", status, text)
		}
	}
	equal(t, "before", connect(t, s.Server).children("/"), []string{"kept", "later", "zookeeper"})
	status, text := overHTTP(t, http.MethodPost, s.port, put, "ip", snapshot)
	if status != http.StatusOK || !strings.Contains(text, `"last_zxid" : `) {
		t.Fatalf("restore: status %d: %s", status, text)
	}
	session = connect(t, s.Server)
	equal(t, "after", session.children("/"), []string{"kept", "zookeeper"})
	data, _ := session.get("/kept")
	equal(t, "data", string(data), "one")
	equal(t, "setACL", session.setACL("/", -1, wire.WorldAnyone(wire.PermRead)), wire.OK)
	if status, text := overHTTP(t, http.MethodGet, s.port, take, "ip", ""); status != http.StatusForbidden {
		t.Errorf("without permissions on the root node: status %d: %s", status, text)
	}
}
