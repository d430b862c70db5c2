package zookeeper

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// owners is a Receiver that notes the kinds and owners of znodes.
type owners struct {
	Receiver
	got map[string]wire.MirrorNode
}

func (*owners) Session(*wire.MirrorSession) error { return nil }

func (o *owners) Node(n *wire.MirrorNode) error {
	o.got[string(n.Path)] = wire.MirrorNode{Kind: n.Kind, Owner: n.Owner}
	return nil
}

// TestSessionsLikeTTL checks that ephemeral znodes of ZooKeeper's server 255 stay ephemeral. The first byte of a session's
// id is the server's number, and 255 there also marks a time to live.
func TestSessionsLikeTTL(t *testing.T) {
	const session = 255<<56 | 1000
	want := map[string]wire.MirrorNode{"/": {}, "/ephemeral": {Kind: wire.NodeEphemeral, Owner: session},
		"/ttl": {Kind: wire.NodeTTL, Owner: 1001}}
	var b bytes.Buffer
	_, err := WriteTree(&b, &Contents{
		Sessions: func(yield func(*wire.MirrorSession) bool) { yield(&wire.MirrorSession{ID: session}) },
		Nodes: func(yield func(*wire.MirrorNode) bool) {
			for _, path := range []string{"/", "/ephemeral", "/ttl"} {
				n := want[path]
				n.Path, n.ACL = []byte(path), wire.NewACLs()
				if !yield(&n) {
					return
				}
			}
		}})
	require.NoError(t, err)
	o := owners{got: make(map[string]wire.MirrorNode)}
	require.NoError(t, ReadTree(&b, &o))
	for path, n := range want {
		if got := o.got[path]; got.Kind != n.Kind || got.Owner != n.Owner {
			t.Errorf("%s has kind %d and owner %x, want %d and %x", path, got.Kind, got.Owner, n.Kind, n.Owner)
		}
	}
}
