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
	accepted, _, _ := z.m.epochs()
	z.w.trace(z.i, "leads ZooKeeper after epoch %d with %x", accepted, z.rankNow())
	z.vote.State, z.changed, z.quorumAt = VoteLeading, z.w.now, z.w.now
	z.epoch, z.accepted, z.promised = 0, map[int]int{z.i: accepted}, map[int]bool{z.i: true}
	z.synced, z.acks, z.rank, z.committed = map[int]bool{z.i: true}, map[zxid.Zxid]map[int]bool{}, z.rankNow(), len(z.m.log)
}

func (k *conn) tell(kind PacketKind, at zxid.Zxid, data []byte) {
	k.down = append(k.down, packet{Packet: Packet{Kind: kind, Zxid: int64(at), Data: data}})
}

// serve is LearnerHandler.
func (z *fakeZooKeeper) serve(k *conn, p *Packet) {
	switch p.Kind {
	case FollowerInfo:
		z.accepted[k.from] = int(uint64(p.Zxid) >> 32)
		if k.stage = FollowerInfo; z.epoch == 0 && len(z.accepted) >= z.w.majority() {
			for _, a := range z.accepted {
				z.epoch = max(z.epoch, a+1)
			}
			z.m.accepted = strconv.AppendInt(nil, int64(z.epoch), 10)
		}
		z.each(FollowerInfo, z.epoch != 0, func(k *conn) {
			k.stage = LeaderInfo
			k.tell(LeaderInfo, zxid.New(zxid.Epoch(z.epoch), 0), binary.BigEndian.AppendUint32(nil, zookeeper.ProtocolVersion))
		})
	case AckEpoch:
		current := int(int32(binary.BigEndian.Uint32(p.Data)))
		before := len(z.promised) >= z.w.majority()
		if !before && current != -1 {
			if newer([2]int{current, int(p.Zxid)}, z.rank) {
				z.w.hangUp(k)
				return
			}
			z.promised[k.from] = true
		}
		k.stage, k.last = AckEpoch, zxid.Zxid(p.Zxid)
		established := len(z.promised) >= z.w.majority()
		if established && !before {
			z.m.current = strconv.AppendInt(nil, int64(z.epoch), 10)
		}
		z.each(AckEpoch, established, func(k *conn) {
			k.stage = NewLeader
			z.synchronize(k, k.last)
		})
	case Acknowledge:
		if k.stage == NewLeader {
			k.stage = Acknowledge
			z.synced[k.from] = true
			if z.epochIsServed() {
				z.each(Acknowledge, true, func(k *conn) {
					k.stage = UpToDate
					k.tell(UpToDate, 0, nil)
				})
			}
			return
		}
		if a := z.acks[zxid.Zxid(p.Zxid)]; a != nil {
			a[k.from] = true
			z.commit()
		}
	default:
	}
}

func (z *fakeZooKeeper) each(stage PacketKind, ready bool, do func(*conn)) {
	for _, k := range z.w.conns {
		if ready && k.to == z.i && k.stage == stage {
			do(k)
		}
	}
}

// epochIsServed reports whether a majority has the history. The leader's log is committed then.
func (z *fakeZooKeeper) epochIsServed() bool {
	if !z.serving && len(z.synced) >= z.w.majority() {
		z.serving, z.vote.Epoch = true, int64(z.epoch)
		z.w.commit(z.m.log[:z.committed])
	}
	return z.serving
}

// synchronize is LearnerHandler.syncFollower, with a committed log of random length. The leader counts what is committed a
// little later than it says so.
func (z *fakeZooKeeper) synchronize(k *conn, last zxid.Zxid) {
	counted := z.committed
	for counted > 0 && z.m.log[counted-1].zxid.Epoch() == zxid.Epoch(z.epoch) && z.w.r.IntN(3) > 0 {
		counted--
	}
	log, end := z.m.log[:counted], zxid.Zxid(0)
	if len(log) > 0 {
		end = log[len(log)-1].zxid
	}
	recent := log[z.w.r.IntN(len(log)+1):]
	at := slices.IndexFunc(recent, func(e entry) bool { return e.zxid > last })
	switch {
	case last == end:
		k.tell(Diff, last, nil)
	case last > end && last.Counter() != 0:
		k.tell(Truncate, end, nil)
	case at > 0 && (recent[at-1].zxid == last || last.Counter() == 0):
		k.tell(Diff, end, nil)
		z.propose(k, recent[at:], true)
	case at > 0 && recent[at].zxid.Epoch() == last.Epoch():
		k.tell(Truncate, recent[at-1].zxid, nil)
		z.propose(k, recent[at:], true)
	default:
		k.down = append(k.down, packet{Packet{Kind: Snapshot, Zxid: int64(end), Data: nil}, slices.Clone(log)})
	}
	z.propose(k, z.m.log[counted:z.committed], true)
	z.propose(k, z.m.log[z.committed:], false)
	k.tell(NewLeader, zxid.New(zxid.Epoch(z.epoch), 0), nil)
}

func (z *fakeZooKeeper) propose(k *conn, all []entry, committed bool) {
	for _, e := range all {
		if k.tell(Proposal, e.zxid, e.data()); committed {
			k.tell(Commit, e.zxid, nil)
		}
	}
}

// write proposes a client's transaction.
func (z *fakeZooKeeper) write() {
	if z.vote.State != VoteLeading || !z.serving {
		return
	}
	last, _ := z.m.end()
	e := entry{max(last, zxid.New(zxid.Epoch(z.epoch), 0)) + 1, z.w.r.Uint64()}
	z.m.log = append(z.m.log, e)
	z.acks[e.zxid] = map[int]bool{z.i: true}
	for _, k := range z.w.conns {
		if k.to == z.i && (k.stage == NewLeader || k.stage == Acknowledge || k.stage == UpToDate) {
			z.propose(k, []entry{e}, false)
		}
	}
	z.commit()
}

func (z *fakeZooKeeper) commit() {
	n := z.committed
	for n < len(z.m.log) && len(z.acks[z.m.log[n].zxid]) >= z.w.majority() {
		n++
	}
	if n == z.committed {
		return
	}
	z.w.commit(z.m.log[:n])
	for _, k := range z.w.conns {
		if k.to == z.i && (k.stage == NewLeader || k.stage == Acknowledge || k.stage == UpToDate) {
			for _, e := range z.m.log[z.committed:n] {
				k.tell(Commit, e.zxid, nil)
			}
		}
	}
	z.committed = n
}
