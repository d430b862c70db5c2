package roster

import (
	"hash/crc32"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// runOf returns the call of server 2 of runningRoster from a host.
func runOf(cfg *zab.Configuration, host string, boot uint64) *Hello {
	return &Hello{Server: 2, Incarnation: cfg.Member(2).Incarnation, Cluster: cfg.Cluster, At: parsed("server.2=" + host + ":1:2"),
		Run: NewRunID(boot, uint64(crc32.ChecksumIEEE([]byte(host)))), Progress: zxid.New(1, 5)}
}

// answerOf returns the hello of the same run when it is dialled.
func answerOf(call *Hello, address string) *Hello {
	answer := *call
	answer.Dialled, answer.Address = true, address
	return &answer
}

// whileConnected returns the same hello at a time when its data directory has a connection.
func whileConnected(h *Hello) *Hello {
	again := *h
	again.Present = h.Incarnation
	return &again
}

func greet(t *testing.T, r *Roster, hellos ...*Hello) {
	t.Helper()
	for _, h := range hellos {
		_, err := r.CheckHello(h)
		require.NoError(t, err)
	}
}

// isBanned reports whether server 2 stops for good after this refusal.
func isBanned(cfg *zab.Configuration, refusal error) bool {
	return New(Options{Self: 2}).WasRefusedAsStaleCopy(cfg.Cluster, refusal)
}

// withHost returns a configuration in which server 2 has moved.
func withHost(cfg *zab.Configuration, host string) *zab.Configuration {
	next := *cfg
	next.Members = slices.Clone(cfg.Members)
	next.Member(2).Address = host + ":1:2"
	return &next
}

func TestSecondRunStaysOutOnceItsOriginalHasAnsweredAgain(t *testing.T) {
	for _, host := range []string{"staging2", "a2", "0.0.0.0"} {
		r, cfg := runningRoster()
		original, second := runOf(cfg, "a2", 1), runOf(cfg, host, 2)
		greet(t, r, original, answerOf(original, "a2:2"))
		_, err := r.CheckHello(whileConnected(second))
		require.Equal(t, &DuplicateProcessError{Server: 2, Redial: true}, err, host)
		greet(t, r, whileConnected(answerOf(original, "a2:2")))
		_, err = r.CheckHello(second) // the original is down by now
		require.Equal(t, &DuplicateProcessError{Server: 2}, err, host)
		require.False(t, isBanned(cfg, err), host)
	}
}

// After a power cut, the connection of a run outlives it.
func TestNextRunIsNoSecondRun(t *testing.T) {
	for name, next := range map[string]func(*zab.Configuration) []*Hello{
		"a pod with a new address behind its name": func(cfg *zab.Configuration) []*Hello {
			pod := whileConnected(runOf(cfg, "a2", 2))
			return []*Hello{answerOf(pod, "a2:2"), pod}
		},
		"a moved server, when the connection has timed out": func(cfg *zab.Configuration) []*Hello {
			return []*Hello{runOf(cfg, "elsewhere", 2), whileConnected(runOf(cfg, "elsewhere", 2))}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, cfg := runningRoster()
			greet(t, r, answerOf(runOf(cfg, "a2", 1), "a2:2"))
			hellos := next(cfg)
			_, _ = r.CheckHello(whileConnected(runOf(cfg, hellos[0].At.Host, 2)))
			greet(t, r, hellos...)
		})
	}
}

// The original has not been dialled yet, but it gives the member's address.
func TestCopyDoesNotDisplaceARunThatHasOnlyCalled(t *testing.T) {
	r, cfg := runningRoster()
	greet(t, r, runOf(cfg, "a2", 1))
	_, err := r.CheckHello(whileConnected(runOf(cfg, "staging2", 2)))
	require.ErrorAs(t, err, new(*DuplicateProcessError))
}
