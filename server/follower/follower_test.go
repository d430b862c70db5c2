package follower

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
)

// neverAdmitted is the admission of a follower without an invitation.
func neverAdmitted(why string) admissionWaiter {
	return admissionWaiter{
		granted:  func() bool { return false },
		whenSlow: func() error { return nil },
		whenLate: func() error { return nil },
		why:      func() string { return why },
		refusal: func() refusal.Code {
			return map[string]refusal.Code{"server 7 is not a member and has no token": refusal.NoToken}[why]
		},
		warn:      func(string) {},
		address:   "10.0.0.4:3888",
		uninvited: errors.New("permission denied"),
	}
}

func TestFollowerWaitsAMinuteForAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		a := neverAdmitted("")
		a.granted = func() bool { return time.Since(began) >= 59*time.Second }
		require.NoError(t, a.await(t.Context()))
	})
}

// TestFollowerSaysWhyItGivesUp runs on a simulated clock.
func TestFollowerSaysWhyItGivesUp(t *testing.T) {
	invited := neverAdmitted("server 7 is not a member and has no token")
	invited.uninvited = nil
	unencrypted := neverAdmitted("")
	unencrypted.whenLate = func() error { return errors.New("server 2 encrypts") }
	tunnelled := neverAdmitted("")
	tunnelled.whenSlow = func() error { return ErrOnlyClientPort }
	for _, c := range []struct {
		admission admissionWaiter
		after     time.Duration
		want      string
	}{
		{neverAdmitted(""), time.Minute, "the leader's two ports for servers"},
		{neverAdmitted("no such host"), time.Minute, "leader: no such host; check"},
		{neverAdmitted("remote error: tls: bad certificate"), time.Minute, "valid for 10.0.0.4"},
		{neverAdmitted("server 7 is not a member and has no token"), remote.ElectionTimeout, "permission denied"},
		{neverAdmitted(peerlogin.ErrNotConfigured.Error()), remote.ElectionTimeout, "--zoocfg"},
		{tunnelled, reachTimeout, "only the client port"},
		{invited, remote.ElectionTimeout, "has no token"},
		{unencrypted, remote.ElectionTimeout, "server 2 encrypts"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			require.ErrorContains(t, c.admission.await(t.Context()), c.want)
			require.Equal(t, c.after, time.Since(began).Round(time.Second), c.want)
		})
	}
}

func TestFollowerNamesARefusedCertificateEarlyAndOnce(t *testing.T) {
	for why, want := range map[string][]time.Duration{"the server's certificate is from an unknown authority": {reachTimeout}, "no such host": nil} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var warnedAfter []time.Duration
			a := neverAdmitted(why)
			a.granted = func() bool { return time.Since(began) >= 59*time.Second }
			a.warn = func(text string) {
				require.Contains(t, text, why)
				warnedAfter = append(warnedAfter, time.Since(began).Round(time.Second))
			}
			require.NoError(t, a.await(t.Context()))
			require.Equal(t, want, warnedAfter, why)
		})
	}
}

func TestInterruptedFollowerDoesNotBlameTheNetwork(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorContains(t, neverAdmitted("").await(ctx), "was stopped")
}

func TestClosedPortsOfAClusterThatIsDownAreNoTunnel(t *testing.T) {
	server := clienttest.New()
	address, stop, err := server.Listen()
	require.NoError(t, err)
	t.Cleanup(stop)
	const closed = "127.0.0.1:1"
	o := &node.Options{ID: 9, Members: []engine.Member{{ID: 1, ElectionAddress: closed, LeaderAddress: closed}}}
	server.Word("self", `{"serving":true}`)
	require.ErrorIs(t, checkPeerPortsReachable(t.Context(), clusterAt{address}, o), ErrOnlyClientPort)
	server.Word("self", `{}`)
	require.NoError(t, checkPeerPortsReachable(t.Context(), clusterAt{address}, o), "without a leader")
	require.NoError(t, checkPeerPortsReachable(t.Context(), clusterAt{closed}, o), "without an answer")

	server.Word("self", `{"serving":true}`)
	open := listenLoopback(t).Addr().String()
	o.Members = append(o.Members, engine.Member{ID: 2, ElectionAddress: open, LeaderAddress: open})
	require.NoError(t, checkPeerPortsReachable(t.Context(), clusterAt{address}, o), "with one member down")
}

func TestFollowerIsAskedWhyItIsNotAdmitted(t *testing.T) {
	follower := clienttest.New()
	t.Cleanup(follower.Close)
	follower.Word("self", `{"why":"bad certificate"}`)
	require.Equal(t, "bad certificate", queryOwnStatus(t.Context(), follower.Dial).Why)
	follower.Word("self", "no status")
	require.Equal(t, "it does not answer", queryOwnStatus(t.Context(), follower.Dial).Why)
}

func listenLoopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

type clusterAt []string

func (c clusterAt) Addresses() []string { return c }

func (c clusterAt) Asker() remote.Asker { return remote.Asker{Timeout: remote.AskTime} }

func (c clusterAt) Connect(ctx context.Context, o client.Options) (*client.Client, error) {
	o.Servers = c
	return client.Dial(ctx, o)
}
