package clients

import (
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/relay"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// relays forward connections to servers, and can cut them.
type relays struct {
	addresses []string
	all       []*relay.Relay
}

func newRelays(t *testing.T, servers []*compatibility.Server) *relays {
	t.Helper()
	r := &relays{}
	for _, s := range servers {
		one := relay.Start(t, relay.AnyPort, s.Address)
		r.all = append(r.all, one)
		r.addresses = append(r.addresses, one.Address)
	}
	return r
}

// drop closes every connection.
func (r *relays) drop() {
	for _, one := range r.all {
		one.Drop()
	}
}

// transcript runs a client library against servers, and returns what it reports.
type transcript func(t *testing.T, r *relays) []string

// compareRows checks that a client library reports the same for one zabkeeper server, for three of them, and for
// ZooKeeper.
func compareRows(t *testing.T, run transcript) {
	t.Helper()
	one := func(kind string) []*compatibility.Server {
		return []*compatibility.Server{compatibility.New(t, kind, compatibility.Configuration{})}
	}
	want := run(t, newRelays(t, one(compatibility.ZooKeeper)))
	if len(want) < 20 {
		t.Fatalf("only %d lines", len(want))
	}
	for name, servers := range map[string][]*compatibility.Server{
		"one server":    one(compatibility.Zabkeeper),
		"three servers": compatibility.NewEnsemble(t, compatibility.Zabkeeper, compatibility.Configuration{}),
	} {
		got := run(t, newRelays(t, servers))
		for i := range max(len(got), len(want)) {
			if g, w := lineAt(got, i), lineAt(want, i); g != w {
				t.Errorf("%s, line %d: got\n  %s\nwant\n  %s", name, i, g, w)
			}
		}
	}
	t.Logf("%d lines compared:\n%s", len(want), strings.Join(want, "\n"))
}

func lineAt(lines []string, i int) string {
	if i < len(lines) {
		return lines[i]
	}
	return "(nothing)"
}

// program is the transcript of a program. It gets the addresses as its last argument, and may ask for all connections
// to be cut.
func program(name string, args ...string) transcript {
	return func(t *testing.T, r *relays) []string {
		t.Helper()
		cmd := command(t, name, append(slices.Clone(args), strings.Join(r.addresses, ","))...)
		return serve(t, cmd, map[string]func(string){"drop": func(string) { r.drop() }})
	}
}

// TestKazooRows runs kazoo_rows.py.
func TestKazooRows(t *testing.T) {
	compareRows(t, program(processes.NeedPython(t, "kazoo"), "kazoo_rows.py"))
}
