package standin

import (
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// lead begins to lead, with nothing but the votes.
func (z *fakeZooKeeper) lead() {
	accepted, _, _ := z.machine.epochs()
	z.world.trace(z.index, "leads ZooKeeper after epoch %d with %x", accepted, z.rankNow())
	z.vote.State, z.changed, z.quorumAt = VoteLeading, z.world.now, z.world.now
	z.epoch, z.accepted, z.promised = 0, map[int]int{z.index: accepted}, map[int]bool{z.index: true}
	z.synced, z.acks, z.rank, z.committed = map[int]bool{z.index: true}, map[zxid.Zxid]map[int]bool{}, z.rankNow(), len(z.machine.log)
}

func (k *conn) sendToFollower(kind PacketKind, at zxid.Zxid, data []byte) {
	k.down = append(k.down, packet{Kind: kind, Zxid: int64(at), Data: data})
}

// serve handles a follower's packet, like ZooKeeper's LearnerHandler.
func (z *fakeZooKeeper) serve(follower *conn, packet *Packet) {
	switch packet.Kind {
	case FollowerInfo:
		z.accepted[follower.from] = int(uint64(packet.Zxid) >> 32)
		if follower.stage = FollowerInfo; z.epoch == 0 && len(z.accepted) >= z.world.majority() {
			for _, a := range z.accepted {
				z.epoch = max(z.epoch, a+1)
			}
			z.machine.accepted = strconv.AppendInt(nil, int64(z.epoch), 10)
		}
		z.forEachAt(FollowerInfo, z.epoch != 0, func(follower *conn) {
			follower.stage = LeaderInfo
			follower.sendToFollower(LeaderInfo, zxid.New(zxid.Epoch(z.epoch), 0),
				binary.BigEndian.AppendUint32(nil, zookeeper.ProtocolVersion))
		})
	case AckEpoch:
		current := int(int32(binary.BigEndian.Uint32(packet.Data)))
		before := len(z.promised) >= z.world.majority()
		if !before && current != -1 {
			if newer([2]int{current, int(packet.Zxid)}, z.rank) {
				z.world.hangUp(follower)
				return
			}
			z.promised[follower.from] = true
		}
		follower.stage, follower.last = AckEpoch, zxid.Zxid(packet.Zxid)
		established := len(z.promised) >= z.world.majority()
		if established && !before {
			z.machine.current = strconv.AppendInt(nil, int64(z.epoch), 10)
		}
		z.forEachAt(AckEpoch, established, func(follower *conn) {
			follower.stage = NewLeader
			z.synchronize(follower, follower.last)
		})
	case Acknowledge:
		if follower.stage == NewLeader {
			follower.stage = Acknowledge
			z.synced[follower.from] = true
			if z.epochIsServed() {
				z.forEachAt(Acknowledge, true, func(follower *conn) {
					follower.stage = UpToDate
					follower.sendToFollower(UpToDate, 0, nil)
				})
			}
			return
		}
		if a := z.acks[zxid.Zxid(packet.Zxid)]; a != nil {
			a[follower.from] = true
			z.commit()
		}
	default:
	}
}

// forEachAt calls do for the followers at a stage of the handshake, unless ready is false.
func (z *fakeZooKeeper) forEachAt(stage PacketKind, ready bool, do func(*conn)) {
	for _, k := range z.world.conns {
		if ready && k.to == z.index && k.stage == stage {
			do(k)
		}
	}
}

// epochIsServed reports whether a majority has the history. The leader's log is committed then.
func (z *fakeZooKeeper) epochIsServed() bool {
	if !z.serving && len(z.synced) >= z.world.majority() {
		z.serving, z.vote.Epoch = true, int64(z.epoch)
		z.world.commit(z.machine.log[:z.committed])
	}
	return z.serving
}

// synchronize is LearnerHandler.syncFollower, with a committed log of random length. The leader counts what is committed a
// little later than it says so.
func (z *fakeZooKeeper) synchronize(follower *conn, last zxid.Zxid) {
	counted := z.committed
	for counted > 0 && z.machine.log[counted-1].zxid.Epoch() == zxid.Epoch(z.epoch) && z.world.random.IntN(3) > 0 {
		counted--
	}
	log, end := z.machine.log[:counted], zxid.Zxid(0)
	if len(log) > 0 {
		end = log[len(log)-1].zxid
	}
	recent := log[z.world.random.IntN(len(log)+1):]
	at := slices.IndexFunc(recent, func(e entry) bool { return e.zxid > last })
	switch {
	case last == end:
		follower.sendToFollower(Diff, last, nil)
	case last > end && last.Counter() != 0:
		follower.sendToFollower(Truncate, end, nil)
	case at > 0 && (recent[at-1].zxid == last || last.Counter() == 0):
		follower.sendToFollower(Diff, end, nil)
		z.propose(follower, recent[at:], true)
	case at > 0 && recent[at].zxid.Epoch() == last.Epoch():
		follower.sendToFollower(Truncate, recent[at-1].zxid, nil)
		z.propose(follower, recent[at:], true)
	default:
		follower.down = append(follower.down, packet{Packet{Kind: Snapshot, Zxid: int64(end), Data: nil}, slices.Clone(log)})
	}
	z.propose(follower, z.machine.log[counted:z.committed], true)
	z.propose(follower, z.machine.log[z.committed:], false)
	follower.sendToFollower(NewLeader, zxid.New(zxid.Epoch(z.epoch), 0), nil)
}

func (z *fakeZooKeeper) propose(k *conn, all []entry, committed bool) {
	for _, e := range all {
		if k.sendToFollower(Proposal, e.zxid, e.data()); committed {
			k.sendToFollower(Commit, e.zxid, nil)
		}
	}
}

// write proposes a client's transaction.
func (z *fakeZooKeeper) write() {
	if z.vote.State != VoteLeading || !z.serving {
		return
	}
	last, _ := z.machine.end()
	e := entry{max(last, zxid.New(zxid.Epoch(z.epoch), 0)) + 1, z.world.random.Uint64()}
	z.machine.log = append(z.machine.log, e)
	z.acks[e.zxid] = map[int]bool{z.index: true}
	for _, k := range z.world.conns {
		if k.to == z.index && (k.stage == NewLeader || k.stage == Acknowledge || k.stage == UpToDate) {
			z.propose(k, []entry{e}, false)
		}
	}
	z.commit()
}

func (z *fakeZooKeeper) commit() {
	n := z.committed
	for n < len(z.machine.log) && len(z.acks[z.machine.log[n].zxid]) >= z.world.majority() {
		n++
	}
	if n == z.committed {
		return
	}
	z.world.commit(z.machine.log[:n])
	for _, k := range z.world.conns {
		if k.to == z.index && (k.stage == NewLeader || k.stage == Acknowledge || k.stage == UpToDate) {
			for _, e := range z.machine.log[z.committed:n] {
				k.sendToFollower(Commit, e.zxid, nil)
			}
		}
	}
	z.committed = n
}
