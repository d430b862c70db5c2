package zookeeper

import (
	"cmp"
	"errors"
	"io"

	"github.com/zabkeeper/zabkeeper/wire"
)

// ProtocolVersion is the version of the protocol between servers of ZooKeeper 3.4 and later.
const ProtocolVersion = 0x10000

// TreeEnd is the text after a tree that one server sends to another.
const TreeEnd = "BenWasHere"

// ErrPacket is returned for bytes that no ZooKeeper server sends.
var ErrPacket = errors.New("unexpected packet; this may not be a ZooKeeper server")

// Packet is what servers send each other on the quorum port. It has no length prefix.
type Packet struct {
	Kind PacketKind
	Zxid int64
	Data []byte
}

// PacketKind is the type of a Packet. The values are ZooKeeper's.
type PacketKind int32

// The kinds of packets.
const (
	Request           PacketKind = 1
	Proposal          PacketKind = 2
	Acknowledge       PacketKind = 3
	Commit            PacketKind = 4
	Ping              PacketKind = 5
	Inform            PacketKind = 8
	CommitAndActivate PacketKind = 9
	NewLeader         PacketKind = 10
	FollowerInfo      PacketKind = 11
	UpToDate          PacketKind = 12
	Diff              PacketKind = 13
	Truncate          PacketKind = 14
	Snapshot          PacketKind = 15
	ObserverInfo      PacketKind = 16
	LeaderInfo        PacketKind = 17
	AckEpoch          PacketKind = 18
	InformAndActivate PacketKind = 19 // Inform for a change of the members
)

// Append appends a packet. For a Request, ids are the identities of the client that sent it.
func (p *Packet) Append(b []byte, ids ...wire.ID) []byte {
	b = wire.AppendBuffer(wire.AppendLong(wire.AppendInt(b, int32(p.Kind)), p.Zxid), p.Data)
	b = wire.AppendInt(b, cmp.Or(int32(len(ids)), -1))
	for _, id := range ids {
		b = wire.AppendString(wire.AppendString(b, id.Scheme), id.ID)
	}
	return b
}

// ReadPacket reads a packet with at most dataMax bytes of data, and skips its identities.
func ReadPacket(r io.Reader, dataMax int32) (Packet, error) {
	const idsMax = 1 << 12
	d := decoder{r: r, peerBytesMax: dataMax}
	p := Packet{PacketKind(d.int()), d.long(), d.buffer()}
	ids := d.count()
	if ids > idsMax {
		return p, ErrPacket
	}
	for range 2 * ids {
		d.buf = nil
		d.buffer()
	}
	return p, d.err
}

// ReadSentTree is like ReadTree, but reads the tree that follows a packet of the kind Snapshot. It also copies the
// tree's bytes to the writer 'file'.
func ReadSentTree(r io.Reader, to Receiver, file io.Writer) error {
	if err := ReadTree(io.TeeReader(r, file), to); err != nil {
		return err
	}
	d := decoder{r: r, peerBytesMax: int32(len(TreeEnd))}
	if string(d.buffer()) != TreeEnd {
		d.fail()
	}
	return d.err
}

// LearnerInfo returns the data of FollowerInfo and ObserverInfo. It reports 0 as the version of the configuration, so
// that the version is never newer than the leader's.
func LearnerInfo(number int64) []byte {
	return wire.AppendLong(wire.AppendInt(wire.AppendLong(nil, number), ProtocolVersion), 0)
}

// Vote is what servers send each other on the election port.
type Vote struct {
	State                      VoteState
	Leader, Zxid, Round, Epoch int64
	Rest                       []byte // since 3.4.6 it begins with a version; from version 2 on, the configuration follows
}

// VoteState is the role of a vote's sender. The values are ZooKeeper's.
type VoteState int32

// The states.
const (
	Looking VoteState = iota
	Following
	Leading
	Observing
)

// VoteBytesMax limits a vote with its configuration.
const VoteBytesMax = 1 << 20

// Append appends a vote with its length.
func (v *Vote) Append(dst []byte) []byte {
	b := wire.AppendLong(wire.AppendLong(wire.AppendInt(nil, int32(v.State)), v.Leader), v.Zxid)
	return wire.AppendBuffer(dst, append(wire.AppendLong(wire.AppendLong(b, v.Round), v.Epoch), v.Rest...))
}

// ReadVote reads what Append has written.
func ReadVote(from io.Reader) (Vote, error) {
	d := decoder{r: from, peerBytesMax: VoteBytesMax}
	r := wire.NewReader(d.buffer())
	v := Vote{VoteState(r.Int()), r.Long(), r.Long(), r.Long(), r.Long(), r.Rest()}
	if !r.OK() {
		d.fail()
	}
	return v, d.err
}

// ReadIntroduction returns the number of the server that has connected to an election port.
func ReadIntroduction(r io.Reader) (number int64, err error) {
	d := decoder{r: r, peerBytesMax: 1 << 12}
	if number = d.long(); number < 0 { // a negative value is a protocol version; number and address follow
		number, _ = d.long(), d.buffer()
	}
	return number, d.err
}
