package node

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
)

// This project's client uses a server without a leader if it may, and moves to one with a leader as soon as
// possible.
func TestClientInReadOnlyMode(t *testing.T) {
	t.Parallel()
	c, survivor, _ := readOnlyServer(t)
	states := make(chan client.State, 1000)
	o := client.Options{Servers: []string{c.opts[survivor].ClientAddress}, SessionTimeout: 20 * time.Second, ReadOnly: true,
		OnState: func(s client.StateChange) { states <- s.State }}
	session, err := client.Dial(t.Context(), o)
	require.NoError(t, err)
	defer func() { _ = session.Close(t.Context()) }()
	if s := session.State(); s != client.StateConnectedReadOnly || s.String() != "CONNECTEDREADONLY" {
		t.Errorf("state %v", s)
	}
	if _, _, err := session.Get(t.Context(), "/seen"); err != nil {
		t.Errorf("get: %v", err)
	}
	if _, err := session.Create(t.Context(), "/new", nil, client.CreateOptions{}); !errors.Is(err, client.ErrNotReadOnly) {
		t.Errorf("create: %v", err)
	}
	before := session.SessionID()
	c.start((survivor + 1) % 3)
	for s := range states {
		if s == client.StateConnected {
			break
		}
	}
	if _, err := session.Create(t.Context(), "/new", nil, client.CreateOptions{}); err != nil {
		t.Errorf("create: %v", err)
	}
	if session.SessionID() == before {
		t.Error("the session of the read-only server continues")
	}
}

func TestClientLeavesReadOnlyServer(t *testing.T) {
	t.Parallel()
	alone := newCluster(t, 1, func(o *Options) { o.FourLetterWords, o.ReadOnly = nil, true })
	alone.awaitServing()
	c, survivor, _ := readOnlyServer(t)
	states := make(chan client.StateChange, 1000)
	o := client.Options{Servers: []string{c.opts[survivor].ClientAddress, alone.opts[0].ClientAddress}, ReadOnly: true,
		OnState: func(s client.StateChange) { states <- s }}
	session, err := client.Dial(t.Context(), o)
	require.NoError(t, err)
	defer func() { _ = session.Close(t.Context()) }()
	for s := range states {
		if s.State == client.StateConnected && s.Server == alone.opts[0].ClientAddress {
			return
		}
	}
}
