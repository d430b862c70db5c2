package wire

// MirrorStep says what an OpMirror does. The steps make this cluster a mirror: a copy of another cluster, the original.
// The last step makes it independent again. docs/internals/extension-records.md describes their order.
type MirrorStep int32

// The steps.
const (
	MirrorStatus       MirrorStep = iota // changes nothing
	MirrorBegin                          // starts to fill an empty tree or an old copy; the reply identifies the new copy
	MirrorClear                          // removes some nodes of an earlier copy
	MirrorSessions                       // adds sessions
	MirrorNodes                          // adds znodes, parents first
	MirrorFollow                         // the copy is complete up to Zxid; transactions follow
	MirrorTransactions                   // applies ZooKeeper's transactions, in order
	MirrorFinish                         // the copy is complete up to Zxid and becomes independent
	// MirrorHandOver announces that another cluster will take over. A second MirrorHandOver, with the Zxid of the
	// announcement, makes that final.
	MirrorHandOver
	MirrorForward // forwards the clients that this cluster does not serve to the servers in Entries
	mirrorStepCount
)

// EmptyNodes is the number of znodes in a new cluster: the root and the system nodes.
const EmptyNodes = 4

// MirrorPhase says whether a cluster is a copy of another one.
type MirrorPhase int32

// The phases.
const (
	MirrorNone       MirrorPhase = iota // not a copy
	MirrorCopying                       // an unfinished copy, which clients cannot read
	MirrorFollowing                     // a copy that follows the original
	MirrorHandedOver                    // serves no clients, because another cluster is about to take over; MirrorFinish cancels that
	MirrorGone                          // another cluster has taken over
)

// MirrorRequest is the record of OpMirror. The content of Entries depends on the step. For MirrorSessions and
// MirrorNodes, it is a sequence of MirrorSession or MirrorNode records. For MirrorTransactions, it is a sequence of
// buffers, each with one transaction as in ZooKeeper's log. For MirrorForward, it is a text that lists HOST:PORT
// addresses, separated by commas.
type MirrorRequest struct {
	Step     MirrorStep
	Copy     int64 // in the steps from MirrorClear to MirrorFollow: the copy's id, valid until the next MirrorBegin
	Zxid     int64 // MirrorFollow, MirrorFinish
	Readable bool  // MirrorFollow: clients may read the copy
	// With MirrorBegin, Replace allows the copy to replace a tree that is not empty. With MirrorClear, it also ends the
	// sessions that have seen the old tree.
	Replace bool
	Entries []byte
}

// Append appends the record.
func (m *MirrorRequest) Append(dst []byte) []byte {
	dst = AppendLong(AppendLong(AppendInt(dst, int32(m.Step)), m.Copy), m.Zxid)
	return append(AppendBool(AppendBool(dst, m.Readable), m.Replace), m.Entries...)
}

// Decode reads the record. The rest of the input contains the entries.
func (m *MirrorRequest) Decode(r *Reader) {
	m.Step, m.Copy, m.Zxid = MirrorStep(r.Int()), r.Long(), r.Long()
	m.Readable, m.Replace = r.Bool(), r.Bool()
	if m.Entries = r.Rest(); m.Step < 0 || m.Step >= mirrorStepCount {
		r.Fail()
	}
}

// MirrorResponse answers OpMirror.
type MirrorResponse struct {
	Phase MirrorPhase
	// Zxid is the last record of the original that the copy has. In phase MirrorCopying it is the copy's identifier
	// instead, and after MirrorHandOver it is the zxid of that step.
	Zxid  int64
	Nodes int64 // the number of znodes in the tree
	More  bool  // MirrorClear: nodes or sessions remain
	// LeaseMs, in the reply to MirrorBegin, is the longest timeout of a session that has ephemeral znodes. It is -1
	// if the server does not send it.
	LeaseMs int32
}

// Append appends the record.
func (m *MirrorResponse) Append(dst []byte) []byte {
	dst = AppendBool(AppendLong(AppendLong(AppendInt(dst, int32(m.Phase)), m.Zxid), m.Nodes), m.More)
	return AppendInt(dst, m.LeaseMs)
}

// Decode reads the record.
func (m *MirrorResponse) Decode(r *Reader) {
	m.Phase, m.Zxid, m.Nodes, m.More = MirrorPhase(r.Int()), r.Long(), r.Long(), r.Bool()
	if m.LeaseMs = -1; len(r.Rest()) > 0 {
		m.LeaseMs = r.Int()
	}
}

// MirrorSession is a session of the original.
type MirrorSession struct {
	ID        uint64
	TimeoutMs int32
	Password  [PasswordBytes]byte
}

// Append appends the record.
func (s *MirrorSession) Append(dst []byte) []byte {
	return append(AppendInt(AppendLong(dst, int64(s.ID)), s.TimeoutMs), s.Password[:]...)
}

// Decode reads the record.
func (s *MirrorSession) Decode(r *Reader) {
	s.ID, s.TimeoutMs = uint64(r.Long()), r.Int()
	copy(s.Password[:], r.take(PasswordBytes))
}

// NodeKind says how long a znode lives.
type NodeKind int32

// The kinds.
const (
	NodePersistent NodeKind = iota
	NodeEphemeral
	NodeContainer
	NodeTTL
	nodeKindCount
)

// MirrorNode is a znode with all its fields.
type MirrorNode struct {
	Path, Data          []byte
	ACL                 ACLs
	Czxid, Mzxid, Pzxid int64
	Ctime, Mtime        int64
	Version, Aversion   int32
	Created             int64 // number of children ever created, for the names of sequential nodes
	Kind                NodeKind
	Owner               uint64 // session of an ephemeral node, time to live in ms of a TTL node
	// ACLLost is set if ZooKeeper's snapshot lacks this znode's ACL, in which case the field ACL is a placeholder.
	// ACLLost is not encoded in the record.
	ACLLost bool
}

// Append appends the record.
func (n *MirrorNode) Append(dst []byte) []byte {
	dst = n.ACL.Append(AppendBuffer(AppendBuffer(dst, n.Path), n.Data))
	for _, v := range [...]int64{n.Czxid, n.Mzxid, n.Pzxid, n.Ctime, n.Mtime, n.Created, int64(n.Owner)} {
		dst = AppendLong(dst, v)
	}
	return AppendInt(AppendInt(AppendInt(dst, n.Version), n.Aversion), int32(n.Kind))
}

// Decode reads the record.
func (n *MirrorNode) Decode(r *Reader) {
	n.Path, n.Data, n.ACL = r.Buffer(), r.Buffer(), r.ACLs()
	for _, v := range [...]*int64{&n.Czxid, &n.Mzxid, &n.Pzxid, &n.Ctime, &n.Mtime, &n.Created} {
		*v = r.Long()
	}
	n.Owner = uint64(r.Long())
	n.Version, n.Aversion, n.Kind = r.Int(), r.Int(), NodeKind(r.Int())
	if n.Kind < 0 || n.Kind >= nodeKindCount {
		r.Fail()
	}
}
