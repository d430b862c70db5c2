package tree

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// streams collects what each watcher would receive.
type streams struct {
	sent  map[WatcherID][]byte
	calls int
}

func (s *streams) WatchEvent(w WatcherID, ev *Event) {
	if s.calls++; ev.Readable(Identities{}) {
		s.sent[w] = append(s.sent[w], ev.Frame()...)
	}
}

// batchedStreams reads its cursors only when drain is called.
type batchedStreams struct {
	streams
	cursors map[WatcherID]*Events
}

func (s *batchedStreams) WatchEvents(w WatcherID, events *Events) {
	s.calls++
	s.cursors[w] = events
}

func (s *batchedStreams) drain(t *testing.T) {
	for w, events := range s.cursors {
		before := len(s.sent[w])
		for !events.Done() {
			piece, _ := events.Append(nil, Identities{}, 200)
			s.sent[w] = append(s.sent[w], piece...)
		}
		if length := len(s.sent[w]) - before; length > events.Bytes {
			t.Errorf("watcher %d got %d bytes, but %d were announced", w, length, events.Bytes)
		}
	}
	clear(s.cursors)
}

func newBatchedStreams() *batchedStreams {
	return &batchedStreams{streams{sent: map[WatcherID][]byte{}}, map[WatcherID]*Events{}}
}

func TestBatchesHaveTheSameEvents(t *testing.T) {
	paths := []string{"/", "/a", "/a/b", "/a/b/c", "/a/d", "/e", "/e/f"}
	acls := []*acl{newACL(0, openACL.Bytes()), newACL(1, wire.NewACLs(wire.WorldAnyone(wire.PermWrite)).Bytes())}
	kinds := []wire.EventType{wire.EventNodeCreated, wire.EventNodeDeleted, wire.EventNodeDataChanged}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		direct, batched := NewWatchRegistry(), NewWatchRegistry()
		want, got := &streams{sent: map[WatcherID][]byte{}}, newBatchedStreams()
		for range 3 {
			for range random.IntN(15) {
				id, path, choice := WatcherID(random.IntN(4)), []byte(paths[random.IntN(len(paths))]), random.IntN(6)
				for _, r := range []*WatchRegistry{direct, batched} {
					if choice < 4 {
						r.Add(id, WatchData+WatchKind(choice%2), path)
					} else {
						r.AddPersistent(id, wire.AddWatchMode(choice%2), path)
					}
				}
			}
			steps := make([]pendingEvent, random.IntN(20))
			for i := range steps {
				path := paths[random.IntN(len(paths))]
				steps[i] = pendingEvent{kinds[random.IntN(3)], path, acls[random.IntN(5)/4], wire.Parent(path), acls[random.IntN(5)/4]}
			}
			direct.fire(7, 0, steps, want)
			batched.fireBatch(7, 0, steps, got)
			got.drain(t)
		}
		for id := range WatcherID(4) {
			if !bytes.Equal(got.sent[id], want.sent[id]) {
				t.Fatalf("seed %d: watcher %d got\n%q, want\n%q", seed, id, got.sent[id], want.sent[id])
			}
		}
		if batched.Count() != direct.Count() || batched.Bytes() != direct.Bytes() {
			t.Fatalf("seed %d: %d watches are left, want %d", seed, batched.Count(), direct.Count())
		}
	}
}

func TestEventsOfATransactionHaveABudget(t *testing.T) {
	const nodes, watchers = 5000, 500
	f := newFixture(t)
	f.mustCreate("/services", "", 0)
	for i := range nodes {
		f.mustCreate(fmt.Sprintf("/services/%04d", i), "", wire.FlagEphemeral)
	}
	for id := range WatcherID(watchers) {
		f.watches.AddPersistent(id, wire.AddWatchMode(id%2), []byte("/services"))
	}
	sink, txn := newBatchedStreams(), f.transaction(OpCloseSession, nil)
	f.tree.Apply(f.lastZxid+1, &txn, f.watches, sink, &f.res)
	if sink.calls > directEventsMax+2*watchers {
		t.Errorf("Apply made %d calls for %d events and %d watchers", sink.calls, nodes, watchers)
	}
	sink.cursors = map[WatcherID]*Events{0: sink.cursors[0], 1: sink.cursors[1]}
	sink.drain(t)
	for id := range WatcherID(2) {
		if count := bytes.Count(sink.sent[id], []byte("/services")); count != nodes {
			t.Errorf("watcher %d got %d events, want %d", id, count, nodes)
		}
	}
}
