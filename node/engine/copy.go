package engine

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Any goroutine that holds no lock may call the methods of this file (design note "Backups pull pieces").

// BackupInvitationPath returns the invitation of the token with which a session has made this proof; "" for a wrong proof.
func (e *Engine) BackupInvitationPath(session uint64, proof []byte) string {
	return roster.VerifySessionProof(session, proof)
}

// AdmitsBackup reports whether the token with this invitation may copy the data. That is the token of SetBackupToken, or of a
// lease. The invitation of a server that joins is not ephemeral.
func (e *Engine) AdmitsBackup(invitation string) bool {
	if shared := e.members.backupInvitation.Load(); shared != nil && *shared == invitation {
		return true
	}
	e.state.RLock()
	defer e.state.RUnlock()
	return e.state.Current().Tree.IsEphemeral(invitation)
}

// ServeCopyRequest answers a wire.OpCopy from the disk. An error is a wire.ErrorCode if it is meant for the client.
func (e *Engine) ServeCopyRequest(q *wire.CopyRequest) (res wire.CopyResponse, err error) {
	e.state.RLock()
	s := e.state.Current()
	applied := appliedHistory{wal.Position{Zxid: s.Zxid, Chain: s.Chain}, slices.Clone(s.Spans)}
	e.state.RUnlock()
	cluster := e.disk.Identity().ClusterID
	res = wire.CopyResponse{Cluster: cluster[:], Zxid: int64(applied.Zxid), Chain: int64(applied.Chain), Server: uint32(e.opt.Self.ID)}
	switch q.Part {
	case wire.CopyList:
		res.Snapshots, err = e.disk.ReplayableSnapshotsUpTo(applied.Zxid)
	case wire.CopySnapshot:
		res.Snapshots = []wire.SnapshotEntry{{Zxid: q.Zxid}}
		res.Data, res.Snapshots[0].Bytes, err = e.disk.ReadSnapshotChunk(zxid.Zxid(q.Zxid), q.Offset, int64(q.Bytes))
	case wire.CopyLog, wire.CopyTail:
		res.Data, err = e.readAppliedLogCompressed(wal.Position{Zxid: zxid.Zxid(q.Zxid), Chain: uint64(q.Chain)}, applied, int(q.Bytes))
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, wal.ErrTrimmed) {
		err = wire.ErrNoNode
	}
	return res, err
}

// appliedHistory describes the records that a server has applied.
type appliedHistory struct {
	wal.Position
	spans []record.Span
}

// containsZxid compares epochs, because the disk may still have records with lower zxids that were never committed (rule
// disk-reads-may-be-stale).
func (h appliedHistory) containsZxid(z zxid.Zxid) bool {
	return z == 0 || slices.ContainsFunc(h.spans, func(s record.Span) bool { return s.Epoch == z.Epoch() && z.Counter() <= s.Last })
}

// readAppliedLogCompressed returns the applied records after a position, compressed. It returns none if this server, or its disk,
// is behind.
func (e *Engine) readAppliedLogCompressed(after wal.Position, applied appliedHistory, maxBytes int) ([]byte, error) {
	if after == applied.Position || after.Zxid > applied.Zxid {
		return nil, nil
	}
	if after.Zxid == applied.Zxid {
		return nil, wire.ErrBadVersion
	}
	raw, err := e.ReadLog(after.Zxid, maxBytes)
	switch {
	case errors.Is(err, wal.ErrUnknown) && applied.containsZxid(after.Zxid):
		return nil, nil
	case errors.Is(err, wal.ErrUnknown):
		return nil, wire.ErrBadVersion
	case err != nil:
		return nil, err
	}
	records, err := record.DecodeAll(raw, nil)
	end := 0
	for i := 0; i < len(records) && applied.containsZxid(records[i].Zxid); i++ {
		end += len(records[i].Raw)
	}
	if err != nil || end == 0 {
		return nil, err
	}
	if first := records[0]; first.Chain != record.NextChain(after.Chain, first.Zxid, first.Kind, first.Body()) {
		return nil, wire.ErrBadVersion
	}
	return s2.Encode(nil, raw[:end]), nil
}
