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
	return &Hello{Server: 2, Incarnation: cfg.Member(2).Incarnation, Cluster: cfg.Cluster, Row: "server.2=" + host + ":1:2",
		Run: RunNumber(boot, uint64(crc32.ChecksumIEEE([]byte(host)))), Progress: zxid.New(1, 5)}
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
		_, err := r.Greet(h)
		require.NoError(t, err)
	}
}

// isBanned reports whether server 2 stops for good after this refusal.
func isBanned(cfg *zab.Configuration, refusal error) bool {
	return New(Options{Self: 2}).RefusedAsCopy(cfg.Cluster, refusal)
}

// withHost returns a configuration in which server 2 has moved.
func withHost(cfg *zab.Configuration, host string) *zab.Configuration {
	next := *cfg
	next.Members = slices.Clone(cfg.Members)
	next.Member(2).Address = host + ":1:2"
	return &next
}

func TestSecondRunIsBannedOnceItsOriginalHasAnsweredAgain(t *testing.T) {
	for host, banned := range map[string]bool{"staging2": true, "a2": false, "0.0.0.0": false} {
		r, cfg := runningRoster()
		original, second := runOf(cfg, "a2", 1), runOf(cfg, host, 2)
		greet(t, r, original, answerOf(original, "a2:2"))
		for _, redial := range []bool{true, false} {
			_, err := r.Greet(whileConnected(second))
			require.Equal(t, &SecondRunError{Server: 2, Redial: redial}, err, host)
		}
		greet(t, r, whileConnected(answerOf(original, "a2:2")))
		_, err := r.Greet(second) // the original is down by now
		require.Error(t, err, host)
		require.Equal(t, banned, isBanned(cfg, err), host)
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
			return []*Hello{runOf(cfg, "elsewhere", 2), whileConnected(runOf(cfg, "elsewhere", 3))}
		},
		"a moved server that knows newer members": func(cfg *zab.Configuration) []*Hello {
			moved := whileConnected(runOf(cfg, "elsewhere", 2))
			moved.VotesAsOf = 100
			return []*Hello{moved}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, cfg := runningRoster()
			greet(t, r, answerOf(runOf(cfg, "a2", 1), "a2:2"))
			hellos := next(cfg)
			_, _ = r.Greet(whileConnected(runOf(cfg, parseLine(hellos[0].Row).server.Host, 2)))
			greet(t, r, hellos...)
		})
	}
}

func TestCopyWithAnotherTableIsNoMovedServer(t *testing.T) {
	const staging, oneMoved = "1 staging1 2 1 3\n2 staging2 2 1 3\n", "1 a1 2 1 3\n2 staging2 2 1 3\n"
	for name, test := range map[string]struct {
		host, table, inFile, answersAt string
		accepted                       bool
	}{
		"all addresses differ":                     {host: "staging2", table: staging, inFile: "a2:2"},
		"it claims its original's address":         {host: "a2", table: staging, inFile: "a2:2"},
		"this server's file has a third address":   {host: "staging2", table: staging, inFile: "third:2"},
		"it has this server's address for another": {host: "staging2", table: "3 a1 2 1 3\n" + staging},
		"its table lacks this server":              {host: "staging2", table: "2 staging2 2 1 3\n"},
		"it answers at its own address":            {host: "staging2", table: staging, answersAt: "staging2:2"},
		"only its own address differs":             {host: "staging2", table: oneMoved, accepted: true},
		"this server moves too, but a third stays": {host: "staging2", table: staging + "3 a3 2 1 3\n", accepted: true},
		"only its own row is that of a member":     {host: "staging2", table: "1 staging1 2 1 3\n2 a2 2 1 3\n"},
		"it has no table":                          {host: "staging2", accepted: true},
		"this server's file has its address":       {host: "staging2", table: staging, inFile: "staging2:2", accepted: true},
		"the addresses have merely been named":     {host: "staging2", table: staging, answersAt: "a2:2", accepted: true},
	} {
		r, cfg := runningRoster()
		h := runOf(cfg, test.host, 2)
		h.TableHash, h.TableText, h.InFile = 77, test.table, test.inFile
		h.Dialled, h.Address = test.answersAt != "", test.answersAt
		_, err := r.Greet(h)
		if test.accepted {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, "backup restore", name)
			require.False(t, isBanned(cfg, err), name)
		}
	}
}

// A table in a variable changes only with a restart, so this server knows nothing of the new ports.
func TestNewPortsBetweenServersAreNoSignOfACopy(t *testing.T) {
	for row, accepted := range map[string]bool{"1 a1 12 11 3": true, "1 a1 12 11 13": false, "1 a1 12 11 -": false, "1 b1 12 11 3": false} {
		r, founded := runningRoster()
		cfg := withHost(founded, "a2")
		cfg.Member(1).Address = "a1:1:2;3"
		r.Configure(cfg, []*zab.Configuration{cfg}, noneConnected)
		h := runOf(cfg, "a2", 2)
		h.Row = "server.2=a2:11:12"
		h.TableHash, h.TableText = 77, row+"\n2 a2 12 11 3\n"
		_, err := r.Greet(h)
		require.Equal(t, accepted, err == nil, "%s: %v", row, err)
	}
}

// The original has not been dialled yet, but it gives the member's address.
func TestCopyDoesNotDisplaceARunThatHasOnlyCalled(t *testing.T) {
	r, cfg := runningRoster()
	greet(t, r, runOf(cfg, "a2", 1))
	_, err := r.Greet(whileConnected(runOf(cfg, "staging2", 2)))
	require.ErrorAs(t, err, new(*SecondRunError))
}

// 'node replace' has given this server another address than the node table has with which the cluster was founded.
func TestOutdatedTableIsNoSignOfACopy(t *testing.T) {
	r, cfg := runningRoster()
	h := runOf(cfg, "a2", 1)
	h.TableHash, h.TableText = 77, "1 former 2 1 3\n2 a2 2 1 3\n"
	cfg.Table = h.TableHash
	greet(t, r, h)
}
