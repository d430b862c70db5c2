package roster

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestCopiesAreKnownByWhatTheyAcknowledged(t *testing.T) {
	r, cfg := runningRoster()
	inc := cfg.Member(2).Incarnation
	refused := func(boot uint64, progress zxid.Zxid) bool {
		t.Helper()
		_, err := r.CheckHello(&Hello{Server: 2, Incarnation: inc, Cluster: cfg.Cluster, Run: NewRunID(boot, 0), Progress: progress})
		_, copied := errors.AsType[*OlderCopyError](err)
		if err != nil && !copied {
			t.Fatal(err)
		}
		return copied
	}
	refused(1, DurableProgress(0, 0))
	r.NoteDurableProgress(2, inc, ProgressFromMessage(&zab.Message{Kind: zab.Acknowledge, Zxid: zxid.New(3, 10)}))
	r.NoteDurableProgress(2, zab.Incarnation{9}, zxid.New(9, 0)) // another directory
	for _, step := range []struct {
		what     string
		boot     uint64
		progress zxid.Zxid
		want     bool
	}{
		{"the same run again", 1, DurableProgress(0, 0), false},
		{"a copy from that run", 2, DurableProgress(3, zxid.New(3, 9)), true},
		{"the copy after many restarts", 50, DurableProgress(3, zxid.New(3, 9)), true},
		{"the right directory, with a torn write", 3, DurableProgress(3, zxid.New(3, 10)) + 2, false},
		{"the same after the torn write was cut", 4, DurableProgress(3, zxid.New(3, 10)), false},
		{"a later leader has removed records", 5, DurableProgress(4, zxid.New(3, 7)), false},
		{"a copy that has forgotten the promise", 6, DurableProgress(3, zxid.New(3, 10)), true},
	} {
		if got := refused(step.boot, step.progress); got != step.want {
			t.Errorf("%s: refused is %v", step.what, got)
		}
	}
}

// A copy that is started on another machine must not cost the original its vote.
func TestRunningCopyDoesNotOutdateTheOriginal(t *testing.T) {
	r, cfg := runningRoster()
	original := Hello{Server: 2, Incarnation: cfg.Member(2).Incarnation, Cluster: cfg.Cluster, Run: NewRunID(1, 0), Progress: 1,
		Dialled: true, Address: "a2:2"}
	duplicate := original
	duplicate.Run, duplicate.Progress, duplicate.Address = NewRunID(2, 0), zxid.New(1, 5), "elsewhere:2"
	for i, hello := range []Hello{original, duplicate, original} {
		if _, err := r.CheckHello(&hello); err != nil {
			t.Errorf("hello %d: %v", i+1, err)
		}
	}
}

// A voter that is started empty gets no vote without a quorum. An operator may try an older copy of its directory next.
func TestEmptyStartsDoNotHideAnOlderCopy(t *testing.T) {
	r, cfg := runningRoster()
	voter := Hello{Server: 2, Incarnation: cfg.Member(2).Incarnation, Cluster: cfg.Cluster, Run: NewRunID(1, 0), Progress: 1,
		Dialled: true, Address: "a2:2"}
	_, err := r.CheckHello(&voter)
	require.NoError(t, err)
	r.NoteDurableProgress(2, voter.Incarnation, zxid.New(3, 1000))
	for i := range byte(3 * directoriesMax) {
		empty := voter
		empty.Incarnation = zab.Incarnation{100 + i}
		empty.Cluster = [16]byte{}
		_, err := r.CheckHello(&empty)
		require.NoError(t, err)
	}
	older := voter
	older.Run = NewRunID(2, 0)
	older.Progress = zxid.New(3, 5)
	_, err = r.CheckHello(&older)
	if _, refused := errors.AsType[*OlderCopyError](err); !refused || len(r.find(2).directories) > directoriesMax {
		t.Errorf("the older copy got %v, and %d directories are remembered", err, len(r.find(2).directories))
	}
}

// A server that has moved is protected from a rollback, also before the others have its new address.
func TestOlderCopyAtTheNewAddress(t *testing.T) {
	r, cfg := runningRoster()
	greet(t, r, runOf(cfg, "elsewhere", 2))
	r.NoteDurableProgress(2, zab.Incarnation{}, zxid.New(1, 100))
	_, err := r.CheckHello(runOf(cfg, "elsewhere", 3))
	require.ErrorAs(t, err, new(*OlderCopyError))

	r.SetConfigurations(cfg, []*zab.Configuration{cfg, withHost(cfg, "elsewhere")}, noneConnected)
	_, err = r.CheckHello(runOf(cfg, "third", 3))
	require.ErrorAs(t, err, new(*OlderCopyError))
}

// This server has not got the new table yet. The old host lacks records that a majority has only with the moved server.
func TestOldHostOfAMovedServerIsAnOlderCopy(t *testing.T) {
	for _, host := range []string{"elsewhere", "0.0.0.0"} {
		r, cfg := runningRoster()
		greet(t, r, runOf(cfg, host, 2))
		r.NoteDurableProgress(2, zab.Incarnation{}, zxid.New(1, 100))
		_, err := r.CheckHello(whileConnected(runOf(cfg, "a2", 2)))
		require.Error(t, err, host)
		require.True(t, isBanned(cfg, err), host)
	}
}

// A server that lags takes a new member for a guest, and may meet its copy first.
func TestStartsOfAGuestCountOnlyAtItsLaterAddress(t *testing.T) {
	for host, banned := range map[string]bool{"a2": true, "elsewhere": false} {
		_, cfg := runningRoster()
		earlier := &zab.Configuration{Cluster: cfg.Cluster, Members: cfg.Members[:1]}
		r := New(Options{Self: 1, Table: earlier.Members})
		r.SetConfigurations(earlier, []*zab.Configuration{earlier}, noneConnected)
		greet(t, r, answerOf(runOf(cfg, host, 2), host+":2"))
		r.SetConfigurations(cfg, []*zab.Configuration{cfg}, noneConnected)
		_, err := r.CheckHello(runOf(cfg, "a2", 1))
		require.Equal(t, banned, err != nil, host)
	}
}

func TestAnotherClusterCannotBan(t *testing.T) {
	r, cfg := runningRoster()
	require.True(t, r.WasRefusedAsStaleCopy(cfg.Cluster, &OlderCopyError{Server: 1}))
	require.False(t, r.WasRefusedAsStaleCopy([16]byte{8}, &OlderCopyError{Server: 1}))
}

func TestOnlyADirectoryWithAVoteIsBanned(t *testing.T) {
	for name, h := range map[string]Hello{
		"an observer":                       {Server: 3, Incarnation: zab.Incarnation{3}, Run: NewRunID(1, 0), Address: "a3:2"},
		"a directory that waits for a vote": {Server: 2, Incarnation: zab.Incarnation{22}, Run: NewRunID(1, 0), Address: "a2:2"},
	} {
		t.Run(name, func(t *testing.T) {
			r, cfg := runningRoster()
			h.Cluster, h.Dialled, h.Progress = cfg.Cluster, true, 1
			greet(t, r, &h)
			r.NoteDurableProgress(h.Server, h.Incarnation, zxid.New(1, 100))
			h.Run++
			greet(t, r, &h)
		})
	}
}

// Its operator has said where the server belongs, so the machine that it has left is an older copy.
func TestEditedFileMakesAMoveFinal(t *testing.T) {
	for inFile, banned := range map[string]bool{"elsewhere": true, "a2": false, "third": false} {
		r, cfg := runningRoster()
		r.SetTableFileAddress(2, parsed("server.2="+inFile+":1:2"))
		greet(t, r, answerOf(runOf(cfg, "elsewhere", 2), "elsewhere:2"))
		_, err := r.CheckHello(runOf(cfg, "a2", 2))
		require.Equal(t, banned, err != nil, inFile)
	}
}

func TestSweepsEraseNothingOfAMember(t *testing.T) {
	r, cfg := runningRoster()
	r.SetOptions(Options{Self: 1}) // as for members that have joined by command
	greet(t, r, runOf(cfg, "a2", 1))
	r.NoteDurableProgress(2, zab.Incarnation{}, zxid.New(1, 100))
	for range 3 {
		r.ForgetDisconnected(noneConnected)
	}
	_, err := r.CheckHello(runOf(cfg, "a2", 2))
	require.ErrorAs(t, err, new(*OlderCopyError))
}
