package node

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/engine"
)

// Servers that have joined one without a node table know only the ports that it had then.
func TestServerWithoutATableKeepsItsPorts(t *testing.T) {
	t.Parallel()
	const lastOutgoingPort = 60999 // by default, on Linux
	ownRow := func(dir string) string {
		n, err := Open(Options{ID: 1, Standalone: true, Members: []engine.Member{{ID: 1, Voter: true}}, DataDir: dir,
			ClientAddress: "127.0.0.1:0"})
		require.NoError(t, err)
		defer n.Close()
		return n.self.ElectionAddress + " " + n.self.LeaderAddress
	}
	for range 5 { // another program may use a directory's ports
		dir := t.TempDir()
		first := ownRow(dir)
		if first == anyLoopback+" "+anyLoopback || ownRow(dir) != first {
			continue
		}
		for address := range strings.FieldsSeq(first) {
			if netip.MustParseAddrPort(address).Port() <= lastOutgoingPort {
				t.Errorf("an outgoing connection may have %s when the server starts", address)
			}
		}
		return
	}
	t.Error("the server takes other ports at each start")
}
