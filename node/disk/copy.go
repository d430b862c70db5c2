package disk

import (
	"errors"
	"io/fs"

	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Any goroutine may call the methods of this file. They leave no file open, so a client that stops reading pins nothing.

// listedMax limits the work for one list of snapshots. The oldest one is listed in any case.
const listedMax = 256

// ReplayableSnapshotsUpTo returns the snapshots from which the log leads to the record z, the newest first.
func (d *Disk) ReplayableSnapshotsUpTo(z zxid.Zxid) (entries []wire.SnapshotEntry, err error) {
	list, err := listSnapshots(d.opt.FS, d.dir.SnapDir())
	if errors.Is(err, fs.ErrNotExist) { // one was removed just now
		list, err = listSnapshots(d.opt.FS, d.dir.SnapDir())
	}
	base, _ := d.log.Base()
	d.mu.Lock()
	for _, s := range list {
		if base <= s.Zxid && s.Zxid <= min(z, d.newest) && d.damaged[s.Zxid] == nil {
			entries = append(entries, wire.SnapshotEntry{Zxid: int64(s.Zxid), Bytes: s.Bytes})
		}
	}
	d.mu.Unlock()
	if base == 0 {
		entries = append(entries, wire.SnapshotEntry{})
	}
	if len(entries) > listedMax {
		entries = append(entries[:listedMax-1], entries[len(entries)-1])
	}
	for i := range entries {
		entries[i].TimeMs = d.timestampAtOrAfter(zxid.Zxid(entries[i].Zxid), base)
	}
	return entries, err
}

// timestampAtOrAfter returns the time of the transaction z or, if the log lacks it, of one soon after it. It returns 0 if it finds none.
func (d *Disk) timestampAtOrAfter(z, base zxid.Zxid) int64 {
	if z > base && z.Counter() > 0 {
		z--
	}
	raw, _ := d.ReadLog(z, 4<<10) // whoever reads the records learns of a failure
	records, _ := record.DecodeAll(raw, nil)
	for _, r := range records {
		if ms := timestampMs(r); ms != 0 {
			return ms
		}
	}
	return 0
}

// ReadSnapshotChunk returns a piece of a snapshot's file, and the size of that file.
func (d *Disk) ReadSnapshotChunk(z zxid.Zxid, offset, maxBytes int64) (piece []byte, size int64, err error) {
	raw, err := snapshot.OpenRaw(d.opt.FS, d.dir.SnapDir(), snapshot.Name(z))
	if err != nil {
		return nil, 0, err
	}
	defer raw.Close() //nolint:errcheck // it was only read
	piece = make([]byte, max(0, min(maxBytes, raw.Size-offset)))
	if n, err := raw.ReadAt(piece, min(offset, raw.Size)); n < len(piece) {
		return nil, 0, err
	}
	return piece, raw.Size, nil
}
