package roster

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

var (
	update    = flag.Bool("update", false, "rewrite testdata/verdicts.txt")
	sequences = flag.Uint64("sequences", 80, "how many sequences of hellos testdata/verdicts.txt has")
)

// Servers of other releases look for these words in a refusal.
func TestSentencesOfTheProtocol(t *testing.T) {
	const (
		older    = "the data directory of server 1 was replaced by an older copy"
		replaced = "the vote of server 1 has gone to another data directory"
	)
	r, cfg := runningRoster()
	require.ErrorContains(t, &OlderCopyError{Server: 1}, older)
	require.ErrorContains(t, &OlderCopyError{Server: 1, Had: 2, Has: 1}, older)
	require.True(t, r.WasRefusedAsStaleCopy(cfg.Cluster, &OlderCopyError{Server: 1}))

	require.ErrorContains(t, &ReplacedError{Server: 1}, replaced)
	require.True(t, r.RefusedAsReplaced(cfg.Cluster, &ReplacedError{Server: 1}))

	require.False(t, r.WasRefusedAsStaleCopy(cfg.Cluster, &OlderCopyError{Server: 2}), "this server has refused another one")
	require.False(t, r.WasRefusedAsStaleCopy(cfg.Cluster, errors.New(older)), "only the transport reads words")
}

// machine is a process that greets server 1 of runningRoster.
type machine struct {
	name      string
	server    zxid.ServerID
	directory byte
	cluster   byte
	boot      uint64
	records   uint32
	votesAsOf zxid.Zxid
	at        string // the host at which it answers
	claims    string // the host in its own row
	first     string // the host of server 1 in its node table; "" if it sends none
}

// membersAt is the record of the configuration that server 1 has.
const membersAt = 10

var machines = []machine{
	{"original", 2, 2, 7, 2, 5, membersAt, "a2", "a2", "a1"},
	{"restarted", 2, 2, 7, 3, 9, membersAt, "a2", "a2", "a1"},
	{"rolled-back", 2, 2, 7, 2, 3, membersAt, "a2", "a2", "a1"},
	{"clone", 2, 2, 7, 3, 5, membersAt, "c2", "a2", "a1"},
	{"moved", 2, 2, 7, 3, 9, membersAt, "c2", "c2", "a1"},
	{"moved-as-listed", 2, 2, 7, 3, 9, membersAt, "b2", "b2", "a1"},
	{"moved-with-0.0.0.0", 2, 2, 7, 3, 9, membersAt, "c2", "0.0.0.0", "a1"},
	{"with-newer-members", 2, 2, 7, 3, 9, membersAt + 1, "c2", "c2", "a1"},
	{"staging", 2, 2, 7, 3, 5, membersAt, "c2", "c2", "c1"},
	{"pod", 2, 2, 7, 3, 9, membersAt, "c2", "c2", ""},
	{"emptied", 2, 20, 0, 1, 0, 0, "a2", "a2", "a1"},
	{"empty-as-listed", 2, 21, 0, 1, 0, 0, "b2", "b2", "a1"},
	{"empty-elsewhere", 2, 22, 0, 1, 0, 0, "c2", "c2", "a1"},
	{"replaced", 2, 23, 7, 2, 3, membersAt - 1, "c2", "c2", "a1"},
	{"other-cluster", 2, 24, 8, 2, 5, membersAt, "a2", "a2", "a1"},
	{"observer", 3, 3, 7, 2, 5, 0, "a3", "a3", "a1"},
	{"listed-guest", 4, 4, 0, 1, 0, 0, "a4", "0.0.0.0", "a1"},
	{"unlisted-guest", 5, 5, 7, 1, 5, 0, "a5", "a5", ""},
}

func (m *machine) hello(random uint64) *Hello {
	h := &Hello{
		Server:      m.server,
		Incarnation: zab.Incarnation{m.directory},
		Cluster:     [16]byte{m.cluster},
		Run:         NewRunID(m.boot, random),
		Progress:    zxid.New(1, m.records),
		VotesAsOf:   m.votesAsOf,
		At:          parsed(fmt.Sprintf("server.%d=%s:1:2", m.server, m.claims)),
	}
	if m.first != "" {
		h.TableHash = 77
		h.TableText = fmt.Sprintf("1 %s 2 1 3\n%d %s 2 1 3\n", m.first, m.server, m.claims)
	}
	return h
}

// TestVerdicts pins the verdicts for random sequences of hellos. A commit that changes one must say why.
func TestVerdicts(t *testing.T) {
	const file = "testdata/verdicts.txt"
	var got strings.Builder
	for seed := range *sequences {
		fmt.Fprintf(&got, "# %d\n", seed)
		writeSequence(&got, rand.New(rand.NewPCG(seed, 0)))
	}
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(got.String()), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), got.String())
}

// writeSequence lets the original and two other machines greet a new roster, and writes a line for each step.
func writeSequence(out *strings.Builder, random *rand.Rand) {
	r, _ := runningRoster()
	r.SetCommittedConfigZxid(membersAt)
	chosen := []int{0, random.IntN(len(machines)), random.IntN(len(machines))}
	connected := map[zxid.ServerID]zab.Incarnation{}
	for range 8 {
		if random.IntN(8) == 0 {
			clear(connected)
			fmt.Fprintln(out, "all disconnect")
		}
		i := chosen[random.IntN(len(chosen))]
		h := machines[i].hello(uint64(i))
		h.Present = connected[h.Server]
		action := []string{"calls", "answers", "follows"}[random.IntN(3)]
		h.Follows = action == "follows"
		if action == "answers" {
			h.Dialled = true
			h.Address = machines[i].at + ":2"
		}
		verdict, err := r.CheckHello(h)
		fmt.Fprintf(out, "%s %s: %s\n", machines[i].name, action, describeVerdict(verdict, err))
		if err == nil && !h.Dialled {
			connected[h.Server] = h.Incarnation
			r.NoteDurableProgress(h.Server, h.Incarnation, h.Progress)
		}
	}
}

func describeVerdict(v Verdict, err error) string {
	text := "accepted"
	if err != nil {
		text = strings.TrimSpace(fmt.Sprintf("refused, %.64s", err))
	}
	if second, ok := errors.AsType[*DuplicateProcessError](err); ok && second.Redial {
		text += " +redial"
	}
	if v.Replace {
		text += " +replace"
	}
	if v.NewGuest {
		text += " +guest"
	}
	if v.Moved {
		text += " +moved"
	}
	return text
}
