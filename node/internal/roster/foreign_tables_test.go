package roster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const foreignTable = "1 c1 2 1 -\n2 c2 2 1 -\n3 c3 2 1 - role=observer\n"

// callWithTable returns the call of server 2 of runningRoster from the host c2.
func callWithTable(cfg *zab.Configuration, table string) *Hello {
	h := runOf(cfg, "c2", 2)
	h.TableHash = 77
	h.TableText = table
	return h
}

func TestCallerMustListAnotherMember(t *testing.T) {
	for name, test := range map[string]struct {
		table    string
		accepted bool
	}{
		"other hosts":                   {foreignTable, false},
		"other ports":                   {"1 a1 12 11 13\n3 a3 12 11 13\n", false},
		"only its original's address":   {"1 c1 2 1 3\n2 a2 2 1 3\n", false},
		"a server that is no member":    {"4 a4 2 1 3\n", false},
		"nonsense":                      {"1\n\nx y\n3 a3 99999\n", false},
		"this server":                   {"1 a1 2 1 -\n", true},
		"a third member":                {"1 c1 2 1 3\n3 a3 2 1 3 role=observer\n", true},
		"new ports between the servers": {"1 a1 12 11 3\n", true},
		"no table":                      {"", true},
	} {
		r, cfg := runningRoster()
		r.SetAnnouncedAddress(1, parsed("server.1=a1:1:2;3"))
		_, err := r.CheckHello(callWithTable(cfg, test.table))
		require.Equal(t, test.accepted, err == nil, "%s: %v", name, err)
	}
}

func TestOwnSettingsLeadToACallerWithAForeignTable(t *testing.T) {
	for name, lead := range map[string]func(*Roster, *Hello){
		"the edited file has its table": func(r *Roster, _ *Hello) { r.SetTableFileAddress(3, parsed("server.3=c3:1:2")) },
		"the members follow its table":  func(r *Roster, h *Hello) { r.inForce[0].Table = h.TableHash },
		"it answers at its address":     func(r *Roster, h *Hello) { greet(t, r, answerOf(h, "a2:2")) },
		"it refuses this server there":  func(r *Roster, h *Hello) { r.NoteRefusedDialRunID(2, h.Run, "a2:2") },
	} {
		r, cfg := runningRoster()
		call := callWithTable(cfg, foreignTable)
		r.NoteRefusedDialRunID(2, call.Run, "c2:2")
		_, err := r.CheckHello(call)
		require.ErrorContains(t, err, "zabkeeper node replace", name)
		lead(r, call)
		_, err = r.CheckHello(call)
		require.NoError(t, err, name)
	}
}

func TestCopyWithAForeignTableCausesNoBan(t *testing.T) {
	for _, progress := range []zxid.Zxid{zxid.New(1, 1), zxid.New(9, 1)} {
		r, cfg := runningRoster()
		original := runOf(cfg, "a2", 1)
		greet(t, r, answerOf(original, "a2:2"))
		r.NoteDurableProgress(2, original.Incarnation, original.Progress)
		call := callWithTable(cfg, foreignTable)
		call.Progress = progress
		_, err := r.CheckHello(call)
		require.Error(t, err)
		require.False(t, isBanned(cfg, err))
		greet(t, r, runOf(cfg, "a2", 2))
	}
}
