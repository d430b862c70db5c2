package engine

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// While the process is paused, a sync takes long, too. Only the event loop's missing ticks tell the two apart.
func TestPauseIsNotBlamedOnTheDisk(t *testing.T) {
	var log bytes.Buffer
	m := bootMachine(t, vfs.NewMemory(), func(o *Options) { o.Log = zerolog.New(&log) }, Member{ID: 1, Voter: true})
	m.run(2 * time.Second)
	m.create(1)
	m.e.Step()
	syncs := m.e.Counters.Fsync.Get().Count
	m.advancePerNow = 3 * time.Second
	for _, w := range m.workers {
		w.Step()
	}
	m.advancePerNow = 0
	if m.e.Counters.Fsync.Get().Count == syncs {
		t.Fatal("there was no sync during the pause")
	}
	m.run(TickEvery)
	if text := log.String(); strings.Contains(text, `"slow_disk"`) || !strings.Contains(text, `"pauses"`) {
		t.Errorf("the log has %s", text)
	}
}
