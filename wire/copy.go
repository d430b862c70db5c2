package wire

// SchemeBackup is the scheme of an auth request that proves a backup's token, which lets the connection send OpCopy.
const SchemeBackup = "backup"

// These limit CopyRequest.Bytes. A server may send less.
const (
	CopyBytesMax      = 1 << 20  // every server accepts this much
	CopyLargeBytesMax = 16 << 20 // servers since 0.19.0 accept this much
)

// CopyPart says what an OpCopy asks for.
type CopyPart int32

// The parts.
const (
	CopyList     CopyPart = iota // the list of snapshots
	CopySnapshot                 // a piece of a snapshot's file
	CopyLog                      // committed records
	CopyTail                     // the same, but the server waits for a moment if it has none
)

// CopyRequest is the record of OpCopy. The server keeps nothing between two requests.
type CopyRequest struct {
	Part   CopyPart
	Zxid   int64 // that of the snapshot, or of the record after which to read
	Chain  int64 // of that record
	Offset int64 // in the snapshot
	Bytes  int32 // a reply from the log may be longer, if it has only one record
}

// Append appends the record.
func (m *CopyRequest) Append(dst []byte) []byte {
	dst = AppendLong(AppendLong(AppendInt(dst, int32(m.Part)), m.Zxid), m.Chain)
	return AppendInt(AppendLong(dst, m.Offset), m.Bytes)
}

// Decode reads the record.
func (m *CopyRequest) Decode(r *Reader) {
	*m = CopyRequest{Part: CopyPart(r.Int()), Zxid: r.Long(), Chain: r.Long(), Offset: r.Long(), Bytes: r.Int()}
	if m.Part < CopyList || m.Part > CopyTail || m.Zxid < 0 || m.Offset < 0 || m.Bytes < 0 || m.Bytes > CopyLargeBytesMax {
		r.Fail()
	}
}

// SnapshotEntry describes a snapshot that the log continues. The zxid 0 stands for the empty state, which has no file.
type SnapshotEntry struct {
	Zxid, Bytes int64
	TimeMs      int64 // none of its transactions is later; 0 if that is unknown
}

// CopyResponse answers OpCopy. The error is ErrNoNode if the server does not have what was asked for any more, ErrBadVersion
// if its history lacks the record that the request names, and ErrThrottledOp if it is busy with other copies.
type CopyResponse struct {
	Cluster     []byte
	Zxid, Chain int64 // the last record that the server has applied
	// ByAddress is set if the client may copy only because of where it runs, so that other servers may refuse it.
	ByAddress bool
	Snapshots []SnapshotEntry // all for CopyList, the newest first; one without a time for CopySnapshot
	// Data are bytes of the snapshot, or records in a block of S2. There are no records while the server's disk is behind.
	Data []byte
	// Server is the number of the server that answers, which an address does not tell. Servers of 0.18.0 omit it, and it is then 0.
	Server uint32
}

// Append appends the record.
func (m *CopyResponse) Append(dst []byte) []byte {
	dst = AppendLong(AppendLong(AppendBuffer(dst, m.Cluster), m.Zxid), m.Chain)
	dst = AppendInt(AppendBool(dst, m.ByAddress), int32(len(m.Snapshots)))
	for _, s := range m.Snapshots {
		dst = AppendLong(AppendLong(AppendLong(dst, s.Zxid), s.Bytes), s.TimeMs)
	}
	return AppendInt(AppendBuffer(dst, m.Data), int32(m.Server))
}

// Decode reads the record.
func (m *CopyResponse) Decode(r *Reader) {
	*m = CopyResponse{Cluster: r.Buffer(), Zxid: r.Long(), Chain: r.Long(), ByAddress: r.Bool()}
	for range r.count(3 * 8) {
		m.Snapshots = append(m.Snapshots, SnapshotEntry{Zxid: r.Long(), Bytes: r.Long(), TimeMs: r.Long()})
	}
	m.Data = r.Buffer()
	if len(r.rest) > 0 {
		m.Server = uint32(r.Int())
	}
}
