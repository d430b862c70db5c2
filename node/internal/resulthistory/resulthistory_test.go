package resulthistory

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const floor = 10

func noteCreate(h *History, z zxid.Zxid, session uint64, path string) {
	h.Add(z, &tree.Transaction{Op: tree.OpCreate, Session: session, Body: []byte(path)}, &tree.Result{Path: path})
}

// createdPaths decodes the receipts of noteCreate.
func createdPaths(t *testing.T, receipts []Receipt) (paths []string) {
	t.Helper()
	frames, _ := EncodeIfAuthorized(receipts, tree.Identities{}, nil)
	for _, frame := range frames {
		var header wire.ReplyHeader
		r := wire.NewReader(frame[wire.FrameHeaderBytes:])
		header.Decode(&r)
		fingerprint, path := r.Long(), r.Buffer()
		require.Equal(t, resume.XidReceipt, header.Xid)
		require.Equal(t, resume.Fingerprint(wire.OpCreate, path), fingerprint)
		require.Empty(t, r.Rest())
		paths = append(paths, string(path))
	}
	return paths
}

func TestReceiptsAreAllOrNothingWhileTheRingWraps(t *testing.T) {
	h := New(1000, floor)
	h.EnableRequestCopies()
	var own []string
	for z := zxid.Zxid(floor + 1); z < 200; z++ {
		path := "/" + strings.Repeat("x", int(z%37))
		noteCreate(h, z, 1+uint64(z%2), path)
		if z%2 != 0 {
			continue
		}
		own = append(own, path)
		for back := range len(own) {
			frames, complete := h.ResultsAfter(1, z-zxid.Zxid(2*back))
			require.True(t, complete || back > 3, "the last %d results are missing at %d", back, z)
			require.False(t, complete && back > 14, "%d results cannot fit", back)
			if complete && back > 0 {
				require.Equal(t, own[len(own)-back:], createdPaths(t, frames))
			}
		}
	}
}

func TestWhatPreventsReceipts(t *testing.T) {
	failure := func(op tree.Op, code wire.ErrorCode) func(*History) {
		return func(h *History) {
			h.Add(12, &tree.Transaction{Op: op, Session: 1}, &tree.Result{Err: code})
		}
	}
	for name, test := range map[string]struct {
		note     func(*History)
		receipts int // -1 for none
	}{
		"an ordinary failure":      {failure(tree.OpDelete, wire.ErrNoNode), 2},
		"a fenced write":           {failure(tree.OpDelete, wire.ErrSessionMoved), 1},
		"a refusal by the leader":  {failure(tree.OpCreate, wire.ErrMarshalling), -1},
		"a multi that was refused": {failure(tree.OpMulti, wire.ErrNoAuth), -1},
		"an unknown operation":     {failure(tree.OpReconfig, wire.OK), -1},
		"a copy":                   {failure(tree.OpMirror, wire.OK), -1},
		"a long reply":             {func(h *History) { noteCreate(h, 12, 1, strings.Repeat("x", 300)) }, -1},
		"a snapshot":               {func(h *History) { h.Clear(12) }, -1},
	} {
		h := New(1000, floor)
		noteCreate(h, 11, 1, "/a")
		test.note(h)
		frames, complete := h.ResultsAfter(1, floor)
		require.Equal(t, test.receipts >= 0, complete, name)
		require.Len(t, frames, max(0, test.receipts), name)
		_, complete = h.ResultsAfter(1, 12)
		require.True(t, complete, "after %s", name)
	}
}

func TestSessionsAreFollowedUntilTheyEnd(t *testing.T) {
	h := New(1000, floor)
	session := tree.Session{ID: 11}
	h.Add(11, &tree.Transaction{Op: tree.OpCreateSession}, &tree.Result{Session: session})
	h.Add(12, &tree.Transaction{Op: tree.OpAttachSession, Session: 11}, &tree.Result{Session: session})
	h.Add(13, &tree.Transaction{Op: tree.OpAttachSession, Session: 11},
		&tree.Result{Session: session, Err: wire.ErrSessionPassword})
	latest, before := h.AttachZxids(11)
	require.Equal(t, []zxid.Zxid{12, 11}, []zxid.Zxid{latest, before})
	require.Greater(t, h.Bytes(), int64(1000))

	h.Add(14, &tree.Transaction{Op: tree.OpCloseSession, Session: 11}, &tree.Result{})
	h.Add(15, &tree.Transaction{Op: tree.OpDelete, Session: 11}, &tree.Result{Err: wire.ErrSessionExpired})
	require.EqualValues(t, 1000, h.Bytes())
}

func TestNoHistoryHasNoReceipts(t *testing.T) {
	h := New(0, floor)
	h.Clear(11)
	_, complete := h.ResultsAfter(1, 11)
	require.False(t, complete)
	require.Zero(t, h.Bytes())
}

func TestShortAndLongRequestsHaveTheirFingerprints(t *testing.T) {
	h := New(10_000, floor)
	h.EnableRequestCopies()
	paths := []string{strings.Repeat("x", requestBytesMax), strings.Repeat("x", requestBytesMax+1)}
	noteCreate(h, 11, 1, paths[0])
	noteCreate(h, 12, 1, paths[1])
	receipts, _ := h.ResultsAfter(1, floor)
	require.Equal(t, paths, createdPaths(t, receipts))
}

func TestCapacityIsThatOfTheManual(t *testing.T) {
	holds := func(h *History, results zxid.Zxid) bool {
		noteCreate(h, floor+1, 1, "/first")
		write := &tree.Transaction{Op: tree.OpSetData, Session: 2, Body: make([]byte, 130)}
		for n := range results {
			h.Add(floor+2+n, write, &tree.Result{})
		}
		_, complete := h.ResultsAfter(1, floor)
		return complete
	}
	require.True(t, holds(New(8<<20, floor), 70_000))
	require.False(t, holds(New(8<<20, floor), 90_000))
	copying := New(8<<20, floor)
	copying.EnableRequestCopies()
	require.True(t, holds(copying, 35_000))
}

func TestEveryWriteHasAReceipt(t *testing.T) {
	for code := range wire.OpCode(20_000) {
		if op, _ := tree.OpFor(code); code.Class() == wire.ClassWrite && code != wire.OpMirror {
			require.Equal(t, code, writes[op])
		}
	}
}

func TestOnlyTheWriterGetsAResult(t *testing.T) {
	here, there := tree.Identity{Scheme: "ip", ID: "192.0.2.1"}, tree.Identity{Scheme: "ip", ID: "192.0.2.2"}
	anna, bert := tree.Identity{Scheme: "sasl", ID: "anna"}, tree.Identity{Scheme: "sasl", ID: "bert"}
	h := New(1000, floor)
	for i, writer := range [][]tree.Identity{{here}, {here, anna}, {here}} {
		h.Add(zxid.Zxid(11+i), &tree.Transaction{Op: tree.OpSetData, Session: 1, Identities: tree.NewIdentities(writer)}, &tree.Result{})
	}
	receipts, _ := h.ResultsAfter(1, floor)
	sameRights := false
	allows := func(client ...tree.Identity) bool {
		_, allowed := EncodeIfAuthorized(receipts, tree.NewIdentities(client), func(netip.Addr) bool { return sameRights })
		return allowed
	}
	require.True(t, allows(here, bert, anna))
	require.False(t, allows(here))
	require.False(t, allows(here, bert))
	require.False(t, allows(there, anna))
	sameRights = true
	require.True(t, allows(there, anna))
	require.False(t, allows(there, bert))
}
