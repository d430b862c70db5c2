package remote

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestNewMemberWithoutAnAddress: neither servers nor clients could reach a member at 0.0.0.0.
func TestNewMemberWithoutAnAddress(t *testing.T) {
	for _, c := range []struct{ member, own, asked, want string }{
		{"a", "0.0.0.0", "d:3", "server.4=d:1:2:participant;d:3"},
		{"a", "0.0.0.0", "localhost:3", "name it by an address"},
		{"127.0.0.1", "0.0.0.0", "localhost:3", "server.4=localhost:1:2:participant;localhost:3"},
		{"a", "e", "localhost:3", "server.4=e:1:2:participant;e:3"},
	} {
		at, err := memberLine(&Self{Address: c.asked,
			Row: "server.4=" + c.own + ":1:2;" + c.own + ":3", Members: []string{"server.1=" + c.member + ":4:5;6"}})
		got := at.Line()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// twoLines is an output that ends a command at its second line.
type twoLines struct {
	text strings.Builder
	end  func()
}

func (w *twoLines) Write(b []byte) (int, error) {
	if w.text.Len() > 0 {
		w.end()
	}
	return w.text.Write(b)
}

// TestAddSaysWhyItWaits: a server that the leader refuses never catches up.
func TestAddSaysWhyItWaits(t *testing.T) {
	const why = "hello refused by server 2"
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = io.ReadFull(c, make([]byte, len("self")))
			_ = json.NewEncoder(c).Encode(wire.ServerStatus{Number: 4, Row: "server.4=d:1:2", Leader: 2, Phase: "discovery", Why: why})
			_ = c.Close()
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out := &twoLines{end: cancel}
	ms := Membership{Asker: Asker{Timeout: AskTime}, Progress: out}
	_, err = ms.awaitUpToDate(ctx, l.Addr().String(), 0, nil)
	if err == nil || !strings.Contains(err.Error(), why) || !strings.Contains(out.text.String(), why) {
		t.Errorf("it printed %q, and returned: %v", out.text.String(), err)
	}
}

// A new server that learns its own address closes its ports for a moment.
func TestWaitOutlastsARestartOfTheNewServer(t *testing.T) {
	t.Parallel()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		restarts := true
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			if !restarts {
				_, _ = io.ReadFull(c, make([]byte, len("self")))
				_ = json.NewEncoder(c).Encode(wire.ServerStatus{Number: 4, Row: "server.4=d:1:2", Leader: 2, Phase: "broadcast", Cluster: "c"})
			}
			restarts = false
			_ = c.Close()
		}
	}()
	ms := Membership{Asker: Asker{Timeout: AskTime}, Progress: io.Discard}
	_, err = ms.awaitUpToDate(t.Context(), l.Addr().String(), 4, nil)
	assert.NoError(t, err)
}

// A leader that has moved is not at the address that the members have for it, so nobody can confirm the vote.
func TestReplaceSaysThatTheLeaderDoesNotAnswer(t *testing.T) {
	t.Parallel()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		phase := "discovery"
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = io.ReadFull(c, make([]byte, len("self")))
			_ = json.NewEncoder(c).Encode(wire.ServerStatus{Number: 4, Row: "server.4=d:1:2", Leader: 2, Phase: phase, Cluster: "c"})
			phase = "broadcast"
			_ = c.Close()
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out := &twoLines{end: cancel}
	ms := Membership{Asker: Asker{Timeout: AskTime}, Progress: out}
	require.Error(t, ms.awaitService(ctx, l.Addr().String(), &wire.EnsembleServer{Number: 4}))
	assert.Contains(t, out.text.String(), "server 2, which does not answer")
}
