package tree

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestSessionIterationResumes(t *testing.T) {
	f := newFixture(t)
	all := []uint64{f.session}
	for range 3000 {
		all = append(all, f.newSession())
	}
	for i, id := range all { // keep an irregular subset, without some whole chunks
		if i%7 != 3 && (i < 500 || i > 1200) {
			continue
		}
		f.session = id
		f.apply(OpCloseSession, nil)
		all[i] = 0
	}
	f.session = LocalSessionBit | 1
	f.apply(OpCreateSession, AppendSessionBody(nil, 4000, [16]byte{}, f.conn))
	want := append(slices.DeleteFunc(all, func(id uint64) bool { return id == 0 }), f.session)
	var got []uint64
	for last := uint64(0); ; last = got[len(got)-1] {
		part := 0
		for s := range f.tree.SessionsAfter(last) {
			if part++; part > 100 {
				break
			}
			got = append(got, s.ID)
		}
		if part <= 100 {
			break
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %d sessions, want %d in order", len(got), len(want))
	}
}

// An image contains sessions, like znodes, as they were when it began.
func TestSessionsChangeWhileAnImageIsWritten(t *testing.T) {
	f := newFixture(t)
	for range 30 {
		f.newSession()
	}
	digest := f.tree.Digest()
	img := f.tree.BeginImage()
	stream, done := img.Next(nil, 10)
	for s := range f.tree.SessionsAfter(0) {
		f.session = s.ID
		if s.ID%3 > 0 {
			f.apply(OpAttachSession, AppendSessionBody(nil, 5, [16]byte{1, 2, 3}, 77))
		}
		if s.ID%2 == 0 {
			f.apply(OpCloseSession, nil)
			f.newSession()
		}
	}
	for !done {
		stream, done = img.Next(stream, 3)
	}
	if restored := restore(t, stream); restored.Digest() != digest || restored.SessionCount() != 31 {
		t.Errorf("%d sessions, digest %x, want %x", restored.SessionCount(), restored.Digest(), digest)
	}
}

// Clients of all servers see the deletion of ephemeral znodes in the same order.
func TestEphemeralsAreDeletedInOrder(t *testing.T) {
	f := newFixture(t)
	var want []firedEvent
	for i := range 40 {
		path := f.mustCreate(fmt.Sprintf("/e%02d", i*7%40), "", wire.FlagEphemeral)
		want = append(want, firedEvent{1, wire.EventNodeDeleted, path, 0})
	}
	f.delete(want[0].path, -1)
	f.mustCreate(want[0].path, "", wire.FlagEphemeral) // takes the old one's place in memory
	want = append(want[1:], want[0])
	f.watches.AddPersistent(1, wire.WatchRecursive, []byte("/"))
	f.apply(OpCloseSession, nil)
	for i := range want {
		want[i].zxid = int64(f.lastZxid)
	}
	if got := f.takeEvents(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// The log does not record the end of a local session, so its ephemeral znodes would never be removed.
func TestLocalSessionsCannotCreateEphemerals(t *testing.T) {
	f := newFixture(t)
	f.session, f.settings = LocalSessionBit|5, SettingLocalSession
	for name, code := range map[string]wire.ErrorCode{
		"create": f.create("/a", "", wire.FlagEphemeral), "with parents": f.createParents("/a/b", wire.FlagEphemeral),
	} {
		if code != wire.ErrEphemeralOnLocalSession {
			t.Errorf("%s: got %v", name, code)
		}
	}
}

func TestSessionOrderAgainstSortedSlice(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var order sessionOrder
	live := map[uint64]*session{}
	for i := range 40_000 { // only a few remain in the end
		if id := r.Uint64N(8000) + 1; live[id] == nil && i < 12_000 {
			live[id] = &session{ID: id}
			order.insert(live[id])
		} else if live[id] != nil {
			order.remove(live[id])
			delete(live, id)
		}
	}
	want := slices.Sorted(maps.Keys(live))
	var got []uint64
	for _, chunk := range order.chunks {
		if len(chunk) > chunkMax {
			t.Errorf("a chunk of %d", len(chunk))
		}
		for _, s := range chunk {
			got = append(got, s.ID)
		}
	}
	if !slices.Equal(got, want) || len(order.chunks) > 1+8*len(want)/chunkMax {
		t.Errorf("%d sessions in %d chunks, want %d", len(got), len(order.chunks), len(want))
	}
}
