package cli

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// writeLog makes the data directory of a server whose log has the record that
// opens epoch 1, and then these transactions.
func writeLog(t *testing.T, transactions ...tree.Transaction) string {
	t.Helper()
	data := t.TempDir()
	l, _, err := wal.Open(vfs.OS{}, wal.Options{Dir: filepath.Join(data, "log"), SegmentBytes: 1 << 20, Create: true})
	require.NoError(t, err)
	add := func(z zxid.Zxid, kind record.Kind, body []byte) {
		r, err := record.Decode(record.Append(nil, l.LastChainHash(), z, kind, body))
		require.NoError(t, err)
		require.NoError(t, l.Append([]record.Record{r}))
		l.SetCommitted(z)
	}
	add(zxid.New(1, 0), record.Epoch, nil)
	for i := range transactions {
		add(zxid.New(1, uint32(i+1)), record.Transaction, tree.AppendTransaction(nil, &transactions[i]))
	}
	require.NoError(t, l.Close())
	return data
}

func TestHistory(t *testing.T) {
	acl := wire.NewACLs(wire.WorldAnyone(wire.PermAll))
	create := (&wire.CreateRequest{Path: []byte("/a"), Data: []byte("x"), ACL: acl, Flags: wire.FlagEphemeral}).Append(nil)
	set := (&wire.SetDataRequest{Path: []byte("/a"), Data: []byte("y"), Version: 3}).Append(nil)
	remove := (&wire.PathVersionRequest{Path: []byte("/a"), Version: -1}).Append(nil)
	recursive := (&wire.DeleteRecursiveRequest{Path: []byte("/b"), Version: -1, Limit: 5}).Append(nil)
	multi := append(wire.AppendMultiOp(nil, wire.OpCheck), remove...)
	multi = append(wire.AppendMultiOp(multi, wire.OpSetData), set...)
	multi = wire.AppendMultiEnd(multi)
	transaction := func(op tree.Op, body []byte) tree.Transaction {
		return tree.Transaction{Op: op, Origin: 2, Request: 1, Session: 255, TimeMs: 7, Body: body}
	}
	data := writeLog(t, transaction(tree.OpCreate2, create), transaction(tree.OpSetData, set), transaction(tree.OpDelete, remove),
		transaction(tree.OpMulti, multi), transaction(tree.OpDeleteRecursive, recursive), transaction(tree.OpCloseSession, nil),
		transaction(tree.OpSetData, []byte("cut")))
	const at = " at=1970-01-01T00:00:00.007Z zxid=0x10000000"
	for _, c := range []struct {
		flag string
		want []string
	}{
		{"", []string{"epoch 1 0", "create2 1 1", "setData 1 2", "delete 1 3", "multi 1 4", "deleteRecursive 1 5",
			"closeSession 1 6", "setData 1 7"}},
		{"--long", []string{
			`epoch 1 0`,
			`create2 1 1 session=0xff server=2 time=7 path="/a"` + at + `1`,
			`setData 1 2 session=0xff server=2 time=7 path="/a"` + at + `2`,
			`delete 1 3 session=0xff server=2 time=7 path="/a"` + at + `3`,
			`multi 1 4 session=0xff server=2 time=7` + at + `4 check="/a" setData="/a"`,
			`deleteRecursive 1 5 session=0xff server=2 time=7 path="/b"` + at + `5`,
			`closeSession 1 6 session=0xff server=2 time=7 at=1970-01-01T00:00:00.007Z zxid=0x100000006 reason=closed`,
			`setData 1 7 session=0xff server=2 time=7` + at + `7`,
		}},
		{"--output=json", []string{
			`{"op":"epoch","zxid":"0x100000000"}`,
			`{"op":"create2","zxid":"0x100000001","session":"0xff","server":2,"time":7,"path":"/a","flags":1}`,
			`{"op":"setData","zxid":"0x100000002","session":"0xff","server":2,"time":7,"path":"/a","version":3}`,
			`{"op":"delete","zxid":"0x100000003","session":"0xff","server":2,"time":7,"path":"/a","version":-1}`,
			`{"op":"multi","zxid":"0x100000004","session":"0xff","server":2,"time":7,` +
				`"ops":[{"op":"check","path":"/a","version":-1},{"op":"setData","path":"/a","version":3}]}`,
			`{"op":"deleteRecursive","zxid":"0x100000005","session":"0xff","server":2,"time":7,"path":"/b","version":-1}`,
			`{"op":"closeSession","zxid":"0x100000006","session":"0xff","server":2,"time":7,"reason":"closed"}`,
			`{"op":"setData","zxid":"0x100000007","session":"0xff","server":2,"time":7}`,
		}},
	} {
		args := []string{"history", data}
		if c.flag != "" {
			args = []string{"history", c.flag, data}
		}
		status, stdout, stderr := run("", args...)
		if status != 0 || stderr != console.ValuesLeftOut+"\n" || stdout != strings.Join(c.want, "\n")+"\n" {
			t.Errorf("%q: got %d %q\n%s", c.flag, status, stderr, stdout)
		}
	}
}

// incidentLog returns a log in which alice holds a lock until her session expires, another client fails to delete /app/config, and then
// deletes all of /app, until an operator ends its session. One transaction is ordered each second from 2026-01-31 12:00:00 on.
func incidentLog(t *testing.T, otherUser string) string {
	client := func(address string, more ...tree.Identity) tree.Identities {
		return tree.NewIdentities(append([]tree.Identity{{Scheme: "ip", ID: address}}, more...))
	}
	alice, other := client("10.0.0.7", tree.Identity{Scheme: "digest", ID: "alice:HASH"}), client("10.0.1.8", tree.Identity{Scheme: "digest", ID: otherUser + ":HASH"})
	create := func(path string, flags wire.CreateFlags) []byte {
		return (&wire.CreateRequest{Path: []byte(path), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Flags: flags}).Append(nil)
	}
	const first, second = 0x100000001, 0x100000002
	connect := tree.AppendSessionBody(nil, 4000, [16]byte{}, 0)
	multi := wire.AppendMultiEnd(append(wire.AppendMultiOp(append(wire.AppendMultiOp(nil, wire.OpCreate), create("/apple", 0)...),
		wire.OpCreate), create("/app/config", 0)...))
	list := []tree.Transaction{
		{Op: tree.OpCreateSession, Identities: client("10.0.0.7"), Body: connect},
		{Op: tree.OpCreateSession, Body: connect}, // as 0.3.0 wrote it
		{Op: tree.OpCreate, Session: first, Identities: alice, Body: create("/app", 0)},
		{Op: tree.OpCreate, Session: first, Identities: alice, Body: create("/app/lock-", wire.FlagEphemeralSequential)},
		{Op: tree.OpMulti, Session: first, Identities: alice, Body: multi},
		{Op: tree.OpCloseSession, Session: first},
		{Op: tree.OpDelete, Session: second, Identities: other, Body: (&wire.PathVersionRequest{Path: []byte("/app/config"), Version: 9}).Append(nil)},
		{Op: tree.OpDeleteRecursive, Session: second, Identities: other, Body: (&wire.DeleteRecursiveRequest{Path: []byte("/app"), Version: -1}).Append(nil)},
		{Op: tree.OpCloseSession, Session: second, Origin: 3, Identities: client("127.0.0.1")},
	}
	for i := range list {
		if list[i].TimeMs = time.Date(2026, 1, 31, 12, 0, i+1, 0, time.UTC).UnixMilli(); list[i].Op != tree.OpCloseSession {
			list[i].Origin, list[i].Request = 2, tree.RequestNumber(0, uint64(i+1))
		}
	}
	return writeLog(t, list...)
}

func TestHistoryFilters(t *testing.T) {
	data := incidentLog(t, "bob")
	for flags, want := range map[string]string{
		"--path /app/config":                          "5 7 8",
		"--path /app/":                                "3 4 5 6 7 8",
		"--path /app/lock-0000000000":                 "4 6 8",
		"--path /app/lock-0000000000 --replay=false":  "4 8",
		"--path /apple":                               "5",
		"--session 0x100000001":                       "1 3 4 5 6",
		"--client 10.0.1.0/24":                        "7 8 9",
		"--client digest:alice --path /app/config":    "5",
		"--since 2026-01-31T12:00:08Z":                "8 9",
		"--until 2026-01-31T12:00:02Z --since 99999h": "1 2",
	} {
		status, stdout, stderr := run("", append([]string{"history", data}, strings.Fields(flags)...)...)
		var got []string
		for line := range strings.Lines(stdout) {
			got = append(got, strings.Fields(line)[2])
		}
		if status != 0 || strings.Join(got, " ") != want {
			t.Errorf("%s: got %d %q, want the transactions %s\n%s", flags, status, stderr, want, stdout)
		}
	}
	for _, flags := range []string{"--path app", "--session bob", "--client bob", "--since yesterday", "--since 1m --until 2m"} {
		if status, _, stderr := run("", append([]string{"history", data}, strings.Fields(flags)...)...); status != 2 || !strings.Contains(stderr, strings.Fields(flags)[0]) {
			t.Errorf("%s: got %d %q", flags, status, stderr)
		}
	}
}

func TestHistorySaysWhoAndWhy(t *testing.T) {
	data := incidentLog(t, "b\x1b[2J\n\u202e\u200f\u009b")
	_, long, _ := run("", "history", "--long", "--replay", data)
	for _, want := range []string{
		`createSession 1 1 session=0x100000001 server=2 time=1769860801000 at=2026-01-31T12:00:01.000Z zxid=0x100000001 address=10.0.0.7 result=ok`,
		`identity="digest:alice" result=ok created="/app/lock-0000000000"`,
		`address=10.0.0.7 identity="digest:alice" reason=expired result=ok ephemeral="/app/lock-0000000000"`,
		`address=10.0.1.8 identity="digest:b\x1b[2J\n\u202e\u200f\u009b" result=BADVERSION`,
		`reason=ended operator="127.0.0.1" result=ok`,
	} {
		if !strings.Contains(long, want+"\n") {
			t.Errorf("no line ends with %s\n%s", want, long)
		}
	}
	for _, format := range []string{"text", "json", "yaml"} {
		_, out, _ := run("", "history", "-o", format, "--path", "/", data)
		if !strings.Contains(out, "digest:b") || strings.ContainsAny(out, "\x1b\u202e\u200f\u009b") || strings.Contains(out, "HASH") {
			t.Errorf("%s: %q", format, out)
		}
	}
}

func TestHistoryTellsRefusedValuesFromWrittenOnes(t *testing.T) {
	set := func(data string) tree.Transaction {
		body := (&wire.SetDataRequest{Path: []byte("/"), Data: []byte(data), Version: 0}).Append(nil)
		return tree.Transaction{Op: tree.OpSetData, Origin: 2, Session: uint64(zxid.New(1, 1)), Body: body}
	}
	connect := tree.Transaction{Op: tree.OpCreateSession, Origin: 2, Body: tree.AppendSessionBody(nil, 4000, [16]byte{}, 0)}
	data := writeLog(t, connect, set("first"), set("second"))
	status, stdout, stderr := run("", "history", data, "--values")
	require.Zero(t, status, stderr)
	require.Regexp(t, `value="first".* result=ok\n.*value="second".* result=(?i:bad.?version)`, stdout)
	require.Empty(t, stderr)

	const encoded = "Zmlyc3Q="
	for _, format := range []string{"json", "yaml"} {
		_, stdout, stderr = run("", "history", data, "-o", format)
		require.NotContains(t, stdout, encoded)
		require.Contains(t, stderr, "--values")
		_, stdout, stderr = run("", "history", data, "-o", format, "--values")
		require.Contains(t, stdout, encoded)
		require.Empty(t, stderr)
	}

	status, stdout, stderr = run("", "history", data, "--values", "--replay=false")
	require.Zero(t, status, stderr)
	require.Contains(t, stdout, `value="second"`)
	require.Contains(t, stderr, "warning: values up to 0x100000003 were not replayed")
}

func TestHistoryAsksTheCluster(t *testing.T) {
	s := newUndoSite(t)
	s.sessions(undoTree, "create /config outside")
	_, err := s.dial().Multi(t.Context(), new(client.Ops).Set("/config", nil, -1).Set("/app/config", []byte("green"), -1))
	require.NoError(t, err)
	s.sessions("deleteall /app")
	ask := func(flags ...string) (stdout string) {
		status, stdout, stderr := run("", append([]string{"history"}, flags...)...)
		require.Zero(t, status, stderr)
		require.Contains(t, stderr, "reaches back to the cluster's first transaction")
		return stdout
	}
	_, fromDirectory, _ := run("", "history", s.data, "--path", "/config", "--values")
	require.Contains(t, fromDirectory, "outside")
	require.Contains(t, ask("--server", s.address, "--path", "/config", "--values"), fromDirectory)
	require.Empty(t, ask("--server", s.address, "--until", "1m"))

	require.Regexp(t, `^create2 .* path="/config" value="blue" .*\nmulti .* setData="/config" value="green"\ndeleteRecursive .* path="/" .*\n$`,
		ask("--server", s.address+"/app", "--path", "/config", "--values"))
	require.Regexp(t, `\ndeleteRecursive .* path="/" .*\n$`, ask("--server", s.address+"/app/sub"))
	all := ask("--server", s.address+"/app", "-o", "json")
	require.NotContains(t, all, "/app")
	require.Equal(t, 2, strings.Count(all, `"/config"`), all)
}
