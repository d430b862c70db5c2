package backup

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Proof says that the state as of Zxid has every write that was acknowledged before At. A quorum has confirmed that, or At is
// the time of that transaction itself. Nothing else shows that a cluster was idle, and not out of reach.
type Proof struct {
	Zxid zxid.Zxid
	At   time.Time
}

// mark is a proof in a backup. It is the name of a file beside the snapshot, so that a list of a store's objects has it.
type mark struct {
	Proof
	cluster string // its id, in hexadecimal digits
}

const markFormat = "current.%016x-%016x-%s"

// markContent is not empty, because some tools do not copy empty files.
var markContent = []byte("\n")

func (m mark) String() string {
	return fmt.Sprintf(markFormat, uint64(m.Zxid), uint64(m.At.UnixMilli()), m.cluster)
}

func parseMark(name string) (m mark, ok bool) {
	var z, ms uint64
	_, err := fmt.Sscanf(name, markFormat, &z, &ms, &m.cluster)
	m.Zxid, m.At = zxid.Zxid(z), time.UnixMilli(int64(ms))
	return m, err == nil && m.String() == name
}

// mark returns the first mark of a backup of the state.
func (l *Loaded) mark() mark {
	var cluster [16]byte
	if cfg, err := zab.DecodeConfiguration(l.Config); err == nil {
		cluster = cfg.Cluster
	}
	return mark{Proof{l.Zxid, latest(l.At, l.Confirmed)}, hex.EncodeToString(cluster[:])}
}

// provenUntil returns the latest time at which the state as of z was current, according to the marks of a backup.
func provenUntil(dir string, z zxid.Zxid) (until time.Time) {
	entries, _ := os.ReadDir(filepath.Join(dir, snapshots)) // without marks, fewer times can be restored
	for _, e := range entries {
		if m, ok := parseMark(e.Name()); ok && m.Zxid <= z {
			until = latest(until, m.At)
		}
	}
	return until
}

// Confirm notes in the backup that it is current, if it has the transactions that p is about. A store gets such a note every
// markEvery, and at the end.
func (a *Archive) Confirm(p Proof) error {
	if p.Zxid > a.Last() || p.At.UnixMilli() <= a.marked.At.UnixMilli() {
		return nil
	}
	next, dir := mark{p, a.marked.cluster}, filepath.Join(a.folder.dir, a.name, snapshots)
	if a.sender != nil {
		a.marked = next
		a.sender.confirm(next)
		return nil
	}
	// A mark that a crash loses only makes the backup look older, so it is not synced.
	if err := os.WriteFile(filepath.Join(dir, next.String()), markContent, 0o600); err != nil {
		return err
	}
	if a.marked.At.After(a.Current) { // the first one is durable, and stays
		_ = os.Remove(filepath.Join(dir, a.marked.String())) // it is still true
	}
	a.marked = next
	return nil
}
