package installing

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPackagedFirstServerRejoins: the service may write only to its own directories, and gets a new disk.
func TestPackagedFirstServerRejoins(t *testing.T) {
	t.Parallel()
	s := newService(t, "first-server")
	s.run("systemctl start zabkeeper; zabkeeper create --timeout 1m /kept")
	for _, n := range []string{"2", "3"} {
		s.run("systemd-run zabkeeper serve --join 127.0.0.1:2181 --data /opt/" + n + " --ports 710" + n + ",720" + n + ",218" + n)
		s.await("zabkeeper stat --server 127.0.0.1:218" + n + " /kept")
	}
	s.run("zabkeeper node add 127.0.0.1:2182 127.0.0.1:2183")
	s.await("test -e /var/lib/zabkeeper.members/joined.nodes")

	s.run("systemctl stop zabkeeper; find /var/lib/zabkeeper -mindepth 1 -delete; systemctl start zabkeeper")
	require.Contains(t, s.run("zabkeeper ls --timeout 1m --server 127.0.0.1:2181 /"), "kept")
}
