package recipes_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
)

const markersOfJobs = "/jobs/entries-__once__"

// ackDropper closes its connection at one acknowledgement, before or after the server has carried it out. The
// in-memory server can do that too, but it checks no ACL.
type ackDropper struct {
	net.Conn
	armed      *atomic.Bool
	withMarker bool // which kind of acknowledgement
	action     clienttest.Action
	sent       atomic.Bool
}

func (d *ackDropper) Write(b []byte) (int, error) {
	isAck := bytes.Contains(b, []byte("/jobs/entries/")) && bytes.Contains(b, []byte("/jobs/taken/"))
	if isAck && bytes.Contains(b, []byte(markersOfJobs)) == d.withMarker && d.armed.Swap(false) {
		if d.action == clienttest.DropBefore {
			_ = d.Close()
		}
		d.sent.Store(true)
	}
	return d.Conn.Write(b)
}

func (d *ackDropper) Read(b []byte) (int, error) {
	n, err := d.Conn.Read(b)
	if d.sent.Load() {
		_ = d.Close()
		return 0, net.ErrClosed
	}
	return n, err
}

func TestAckWithoutTheRightToCreateAMarker(t *testing.T) {
	for _, test := range []struct {
		name       string
		closed     string // the znode in which the worker may not create children
		action     clienttest.Action
		withMarker bool
		want       error
	}{
		{name: "closed queue", closed: "/jobs"},
		{name: "closed markers", closed: markersOfJobs},
		{name: "lost request", closed: "/jobs", action: clienttest.DropBefore},
		{name: "lost refusal", closed: markersOfJobs, action: clienttest.DropAfter, withMarker: true},
		{name: "lost reply", closed: "/jobs", action: clienttest.DropAfter, want: recipes.ErrUnknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			var armed atomic.Bool
			dial := func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := client.DefaultDialer(ctx, network, address)
				return &ackDropper{Conn: conn, armed: &armed, withMarker: test.withMarker, action: test.action}, err
			}
			c := dialRenewing(t, client.Options{Servers: []string{embedded.Start(t)}, Dialer: dial, SessionTimeout: 40 * time.Second})
			for _, path := range []string{"/jobs/entries/entry-100-0000000000", "/jobs/taken", test.closed} {
				require.NoError(t, c.EnsurePath(t.Context(), path))
			}
			setPermissions(t, c, test.closed, "r")
			claim := takeJob(t, newJobs(t, c), "")

			armed.Store(test.action != clienttest.Answer)
			err := claim.Ack(t.Context())
			require.ErrorIs(t, err, test.want)
			assert.NotErrorIs(t, err, recipes.ErrLost)
			assert.False(t, armed.Load(), "the connection was closed")
			for _, path := range []string{"/jobs/entries", "/jobs/taken"} {
				names, err := c.Children(t.Context(), path)
				require.NoError(t, err)
				assert.Empty(t, names, path)
			}
		})
	}
}

func TestAckKeepsItsMarkerIfTheDeletionIsRefused(t *testing.T) {
	var transactions atomic.Int32
	count := func(_ context.Context, r client.RequestInfo) {
		if r.Op == "multi" {
			transactions.Add(1)
		}
	}
	c := dialRenewing(t, client.Options{Servers: []string{embedded.Start(t)}, OnRequest: count})
	require.NoError(t, c.EnsurePath(t.Context(), markersOfJobs))
	claim := takeJob(t, newJobs(t, c, "a"), "a")
	setPermissions(t, c, "/jobs/entries", "r")
	transactions.Store(0)
	require.ErrorIs(t, claim.Ack(t.Context()), client.ErrNoAuth)
	require.NoError(t, claim.Release(t.Context()))
	assert.EqualValues(t, 2, transactions.Load(), "one acknowledgement, and the release")
}

func setPermissions(t *testing.T, c *client.Client, path, permissions string) {
	t.Helper()
	acl, err := client.ParseACL("world:anyone:" + permissions)
	require.NoError(t, err)
	_, err = c.SetACL(t.Context(), path, acl, client.AnyVersion)
	require.NoError(t, err)
}
