package engine

import (
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// A server in a program that goes on must leave no file open, whether its event loop ends before or after the file is opened.
func TestSnapshotIsClosedAfterTheLoopEnds(t *testing.T) {
	for name, loopEndsFirst := range map[string]bool{"before the open": true, "after the open": false} {
		t.Run(name, func(t *testing.T) {
			fsys := &openCounter{FS: vfs.NewMemory()}
			m := bootMachine(t, fsys, nil, Member{ID: 1, Voter: true})
			m.run(100 * TickEvery)
			m.set(1000, 0)
			m.run(100 * TickEvery)
			m.workers = nil
			fsys.opened = 0
			fsys.closed = 0

			if loopEndsFirst {
				m.e.BeginWorkerShutdown()
			}
			(&snapshotOpener{e: m.e, to: snapshotRecipient{link: 7}}).Step()
			if !loopEndsFirst {
				m.e.BeginWorkerShutdown()
			}
			for _, w := range m.workers {
				w.Step()
			}
			if fsys.opened != 1 || fsys.closed != 1 {
				t.Errorf("%d snapshots were opened and %d closed, want 1 and 1", fsys.opened, fsys.closed)
			}
		})
	}
}

// openCounter counts the snapshots that are opened and closed.
type openCounter struct {
	vfs.FS
	opened, closed int
}

func (c *openCounter) Open(name string) (vfs.File, error) {
	f, err := c.FS.Open(name)
	if err != nil || !strings.Contains(name, "/snap/") {
		return f, err
	}
	c.opened++
	return countedFile{f, c}, nil
}

type countedFile struct {
	vfs.File
	counter *openCounter
}

func (f countedFile) Close() error {
	f.counter.closed++
	return f.File.Close()
}
