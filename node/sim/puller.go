package sim

import (
	"bytes"

	"github.com/klauspost/compress/s2"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// backupWorkload is a continuous backup. It copies snapshots and records with wire.OpCopy, from whichever server it is connected to.
// It must get only what is committed, without a gap, and no server may tell it that its history is another one.
type backupWorkload struct {
	c        *client
	at       entry              // the last record that it has
	lacksLog bool               // it needs a snapshot, because a server has removed the records after that one
	wanted   wire.SnapshotEntry // the snapshot that it is copying; zero for none
	file     []byte             // the beginning of that snapshot

	records, snapshots int // how many it has copied
}

// maybeStartBackup does not choose at random, so that the other seeds still produce the same runs.
func (w *World) maybeStartBackup() {
	if w.seed%8 != 2 || w.params.clients == 1 || w.mode == Lasting {
		return
	}
	c := w.newConnectingClient(len(w.clients)+len(w.others), operatorAddress)
	c.timeoutMs = patientTimeoutMs
	w.puller = &backupWorkload{c: c}
	c.user = w.puller
	w.others = append(w.others, c)
}

func (p *backupWorkload) begin() { p.wanted, p.file = wire.SnapshotEntry{}, nil }

func (p *backupWorkload) next() {
	if len(p.c.calls) > 0 {
		return
	}
	random := p.c.w.clientRand
	q := wire.CopyRequest{Part: wire.CopyLog, Zxid: int64(p.at.zxid), Chain: int64(p.at.chain), Bytes: 1 + random.Int32N(8000)}
	switch {
	case p.wanted.Zxid != 0:
		q.Part, q.Zxid, q.Offset = wire.CopySnapshot, p.wanted.Zxid, int64(len(p.file))
	case p.lacksLog || random.IntN(50) == 0:
		q.Part = wire.CopyList
	case q.Bytes%2 == 0:
		q.Part = wire.CopyTail
	}
	onReply := func(_ *call, h wire.ReplyHeader, r *wire.Reader) { p.onReply(q.Part, h.Err, r) }
	p.c.send(&call{kind: "copy", onReply: onReply}, wire.OpCopy, q.Append(nil))
}

func (p *backupWorkload) onReply(part wire.CopyPart, code wire.ErrorCode, r *wire.Reader) {
	w := p.c.w
	if code == wire.ErrNoNode || code == wire.ErrSystem { // files may be removed, or damaged
		p.begin()
		p.lacksLog = true
		return
	}
	var res wire.CopyResponse
	if res.Decode(r); code != wire.OK || !r.OK() {
		w.fail("a copy after %s was answered with %s", p.at.zxid, code.Name())
		return
	}
	p.checkCommitted(entry{zxid.Zxid(res.Zxid), uint64(res.Chain)})
	switch {
	case part == wire.CopyList && len(res.Snapshots) > 0:
		p.wanted, p.lacksLog = res.Snapshots[w.clientRand.IntN(len(res.Snapshots))], false
		if p.wanted.Zxid == 0 {
			p.at = entry{}
		}
	case part == wire.CopySnapshot:
		if p.file = append(p.file, res.Data...); int64(len(p.file)) >= res.Snapshots[0].Bytes {
			p.resumeFromCopiedSnapshot()
		}
	case len(res.Data) > 0:
		p.addRecords(res.Data)
	}
}

func (p *backupWorkload) checkCommitted(e entry) {
	if e.zxid != 0 && !p.c.w.check.order.contains(e) {
		p.c.w.fail("a backup got %s, which is not committed", e.zxid)
	}
}

func (p *backupWorkload) addRecords(data []byte) {
	raw, _ := s2.Decode(nil, data) // without it, there are no records
	records, err := record.DecodeAll(raw, nil)
	if err != nil || len(records) == 0 {
		p.c.w.fail("the records for a backup are unreadable: %v", err)
	}
	for _, r := range records {
		if r.Chain != record.NextChain(p.at.chain, r.Zxid, r.Kind, r.Body()) {
			p.c.w.fail("a backup got %s after %s", r.Zxid, p.at.zxid)
		}
		p.at = entry{r.Zxid, r.Chain}
		p.checkCommitted(p.at)
		p.records++
	}
}

// memoryFile is a snapshot.File.
type memoryFile struct{ *bytes.Reader }

// Size implements snapshot.File.
func (f memoryFile) Size() (int64, error) { return f.Reader.Size(), nil }

// Close implements snapshot.File.
func (memoryFile) Close() error { return nil }

// resumeFromCopiedSnapshot ignores a file that is unreadable, because its server may not have found the damage yet.
func (p *backupWorkload) resumeFromCopiedSnapshot() {
	defer p.begin()
	reader, err := snapshot.OpenFile(memoryFile{bytes.NewReader(p.file)}, zxid.Zxid(p.wanted.Zxid))
	if err != nil {
		return
	}
	if state, err := disk.ReadSnapshotStateFrom(reader, tree.OneByOne); err == nil {
		p.at = entry{state.Zxid, state.Chain}
		p.checkCommitted(p.at)
		p.snapshots++
	}
}
