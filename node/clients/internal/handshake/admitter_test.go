package handshake

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity/identitytest"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

type host struct{ worker.Host }

func (host) Now() time.Duration { return time.Second }
func (host) Random(b []byte)    { clear(b) }

func TestVerdicts(t *testing.T) {
	s := identitytest.NewServer(t, auth.Options{})
	admitter := NewAdmitter(Options{}, s.State, host{}, s.Log)
	for _, test := range []struct {
		req  wire.ConnectRequest
		mode state.Mode
		want Verdict
	}{
		{wire.ConnectRequest{}, state.ReadWrite, Accept},
		{wire.ConnectRequest{LastZxidSeen: 1 << 40}, state.ReadWrite, TurnAway},
		{wire.ConnectRequest{}, state.Closed, AwaitLeader},
		{wire.ConnectRequest{}, state.ReadOnly, TurnAway},
		{wire.ConnectRequest{ReadOnly: true}, state.ReadOnly, Accept},
		{wire.ConnectRequest{}, state.Hidden, Forward},
	} {
		require.Equal(t, test.want, admitter.Decide(&test.req, s.Client(), test.mode), "%+v", test)
	}
	// Otherwise an interrupted copy could not continue with local sessions.
	require.True(t, admitter.isSessionOfThisCluster(tree.LocalSessionBit|5))
}

func TestOvertakenAttachIsRepeatedOnlyWhileItsClientWaits(t *testing.T) {
	var a Attempt
	a.Begin(&wire.ConnectRequest{SessionID: 5}, 2000, state.ReadWrite, time.Second)
	require.Equal(t, tree.OpAttachSession, a.SessionTransaction(1, host{}).Op)
	require.False(t, a.OnStaleAttach(1501*time.Millisecond))
	require.False(t, a.ResetIfOvertaken())
	require.True(t, a.OnStaleAttach(1500*time.Millisecond))
	require.True(t, a.ResetIfOvertaken())
	require.False(t, a.Submitted())
}
