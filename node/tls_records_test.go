package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestEachReplyHasItsOwnRecord: kazoo does not see a reply that shares a TLS record with an earlier one. A Read returns at most
// one record.
func TestEachReplyHasItsOwnRecord(t *testing.T) {
	t.Parallel()
	const pings, replyBytes = 5000, 20
	certs := newCertManager(t, nil)
	c := newCluster(t, 1, func(o *Options) { o.TLS = TLS{Config: certs.Server(), Address: "127.0.0.1:0"} })
	c.awaitServing()
	nc, err := certs.Dial(t.Context(), "tcp", c.nodes[0].SecureAddr().String())
	require.NoError(t, err)
	defer nc.Close()
	_ = nc.SetDeadline(time.Now().Add(time.Minute))
	_, err = rawclient.New(nc, rawclient.BufferMin).Connect(&wire.ConnectRequest{TimeoutMs: 40_000, Password: make([]byte, wire.PasswordBytes)})
	require.NoError(t, err)
	var requests []byte
	for range pings {
		requests = rawclient.AppendRequest(requests, wire.XidPing, wire.OpPing, nil)
	}
	go func() { _, _ = nc.Write(requests) }() // a failure shows below
	b := make([]byte, 1000)
	for i := range pings {
		if n, err := nc.Read(b); n != replyBytes || err != nil {
			t.Fatalf("record %d has %d bytes, want %d: %v", i, n, replyBytes, err)
		}
	}
}
