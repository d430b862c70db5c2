package client

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zabkeeper/zabkeeper/internal/protocol/watchreplay"
)

// watchedRoot is a registry with two recursive watches, of which one asks for replays.
type watchedRoot struct {
	registry
	replayed, plain *sink
}

func newWatchedRoot(eventsMax int) *watchedRoot {
	w := &watchedRoot{replayed: newSink("/", eventsMax), plain: newSink("/", eventsMax)}
	w.replayed.replays = true
	w.init(eventsMax)
	w.tables[watchRecursive]["/"] = []*sink{w.replayed, w.plain}
	w.advanceToReply(10)
	return w
}

func (w *watchedRoot) created(zxid int64, paths ...string) {
	for _, path := range paths {
		w.fire(Event{Type: EventCreated, Path: path, Zxid: zxid}, path)
	}
}

// reconnect begins to renew the watches, and returns the zxid after which the client asks for the events.
func (w *watchedRoot) reconnect(packets int) int64 {
	since, _ := watchreplay.Decode(w.beginRenewal(packets))
	return since
}

// received returns the paths of all events that a sink has, and "resync" for EventResync.
func received(s *sink) (paths []string) {
	for synctest.Wait(); len(s.events) > 0; synctest.Wait() {
		e := <-s.events
		if e.Type == EventResync {
			e.Path = "resync"
		}
		paths = append(paths, e.Path)
	}
	return paths
}

func expectEvents(t *testing.T, s *sink, want string) {
	t.Helper()
	if got := strings.Join(received(s), " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReconnectInsideATransactionDuplicatesNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchedRoot(100)
		w.created(12, "/a", "/b")
		for _, replay := range [][]string{{"/a"}, {"/a", "/b", "/c"}, {"/a", "/b", "/c", "/d"}} {
			if since := w.reconnect(1); since != 11 {
				t.Fatalf("the client asks for the events after %d, want 11", since)
			}
			w.created(12, replay...)
		}
		w.endRenewal([]byte(watchreplay.Complete))
		w.created(13, "/e")
		expectEvents(t, w.replayed, "/a /b /c /d /e")
		expectEvents(t, w.plain, "/a /b resync /e")
	})
}

func TestEventsOfOneShotWatchesAreNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchedRoot(100)
		w.reconnect(1)
		w.created(-1, "/a")
		w.created(11, "/a")
		w.endRenewal([]byte(watchreplay.Complete))
		expectEvents(t, w.replayed, "/a")
		expectEvents(t, w.plain, "/a resync")
	})
}

func TestNoReplayIsRequestedUntilResync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchedRoot(100)
		if since := w.reconnect(2); since != 0 {
			t.Errorf("with two packets, the client asks for the events after %d", since)
		}
		w.advanceToReply(20)
		w.created(21, "/a")
		if since := w.reconnect(1); since != 0 {
			t.Errorf("after a break between the packets, the client asks for the events after %d", since)
		}
		w.endRenewal(nil)
		w.created(-1, "/b", "/b") // ZooKeeper 3.8 sends no zxids
		w.advanceToReply(30)
		if since := w.reconnect(1); since != 30 {
			t.Errorf("after EventResync, the client asks for the events after %d, want 30", since)
		}
		w.endRenewal(nil) // a server without the extension
		expectEvents(t, w.replayed, "resync /b /b resync")
	})
}

func TestLongReplayWaitsForTheProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchedRoot(4)
		replay := strings.Fields("/a /b /c /d /e /f /g /h /i")
		w.reconnect(1)
		w.created(11, replay...)
		w.endRenewal([]byte(watchreplay.Complete))
		synctest.Wait()
		w.created(12, "/live")
		expectEvents(t, w.replayed, strings.Join(replay, " ")+" /live")

		w.created(13, replay...)
		expectEvents(t, w.replayed, "/a /b /c /d resync") // the usual limit applies again
	})
}

func TestBacklogIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchedRoot(4)
		replay := slices.Repeat([]string{"/" + strings.Repeat("x", backlogBytesMax/16)}, 40)
		w.reconnect(1)
		w.created(11, replay...)
		if got := received(w.replayed); len(got) > 25 || got[len(got)-1] != "resync" {
			t.Errorf("got %d events, want about 20 and EventResync", len(got))
		}
		w.created(12, replay...)
		w.end(errors.New("closed"), watchRecursive) // the bubble fails if that leaves a goroutine
	})
}
