package kerberos

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-krb5/krb5/messages"
	"github.com/go-krb5/krb5/spnego"
	"github.com/stretchr/testify/require"
)

func TestTwoTokensWithOneTimeAreNoReplay(t *testing.T) {
	m, keys := newRealm(t, Options{})
	verify := func(encoded []byte) error {
		var token spnego.KRB5Token
		require.NoError(t, token.Unmarshal(encoded))
		return m.verify(&token.APReq, netip.Addr{})
	}
	synctest.Test(t, func(t *testing.T) { // the clock stands still
		first, second := issue(t, keys, func(*messages.EncTicketPart) {}), issue(t, keys, func(*messages.EncTicketPart) {})
		require.NoError(t, verify(first))
		require.NoError(t, verify(second))
		require.ErrorContains(t, verify(first), "used before")
	})
}

func TestReplayIsRefusedWhileItsTimeIsValid(t *testing.T) {
	var cache replayCache
	now := time.Unix(1_000_000, 0)
	clock := func() time.Time { return now }
	until := now.Add(2 * skewMax) // the client's clock is as far ahead as it may be
	require.True(t, cache.add([]byte("a"), until, clock))
	for ; now.Before(until.Add(skewMax)); now = now.Add(sweepEvery / 2) {
		require.False(t, cache.add([]byte("a"), until, clock))
	}
	require.Empty(t, cache.validUntil)
}
