package replace

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// zooKeeper is the leader of an ensemble, as far as a follower can see it.
type zooKeeper struct {
	t          *testing.T
	id         zxid.ServerID
	votes      net.Listener
	quorum     net.Listener
	standIn    string            // the stand-in's election address
	firstVotes chan standin.Vote // the first vote on each connection
	answer     func(standin.Vote) standin.Vote
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// encode returns a vote as a ZooKeeper sends it.
func encode(v standin.Vote) []byte {
	b := wire.AppendInt(wire.AppendInt(nil, 40), int32(v.State))
	for _, n := range []int64{int64(v.Leader), v.Zxid, v.Round, v.Epoch} {
		b = wire.AppendLong(b, n)
	}
	return wire.AppendInt(b, 1)
}

// vote answers the votes of the stand-in. With the higher number, it connects itself after the stand-in has dialled it.
func (z *zooKeeper) vote(standIn zxid.ServerID) {
	for droppedOnce := false; ; {
		conn, err := z.votes.Accept()
		if err != nil {
			return
		}
		var number [8]byte
		if _, err := io.ReadFull(conn, number[:]); err != nil || binary.BigEndian.Uint64(number[:]) != uint64(standIn) {
			_ = conn.Close() // it also looks for stand-ins
			continue
		}
		if z.id > standIn {
			_ = conn.Close()
			if conn, err = net.Dial("tcp", z.standIn); err != nil {
				z.t.Error(err)
				return
			}
			hello := wire.AppendLong(wire.AppendLong(nil, -65536), int64(z.id))
			_, _ = conn.Write(wire.AppendString(hello, "127.0.0.1:1"))
		}
		var size [4]byte
		for first := true; ; first = false {
			if _, err := io.ReadFull(conn, size[:]); err != nil {
				break
			}
			vote := make([]byte, binary.BigEndian.Uint32(size[:]))
			if _, err := io.ReadFull(conn, vote); err != nil {
				break
			}
			r := wire.NewReader(vote)
			v := standin.Vote{State: standin.VoteState(r.Int()), Leader: standin.Numbering{}.Ours(r.Long()), Zxid: r.Long(), Round: r.Long(), Epoch: r.Long()}
			if first {
				z.firstVotes <- v
			}
			if v.State == standin.VoteFollowing { // it answers nothing, and the first time, the connection fails
				if droppedOnce {
					continue
				}
				droppedOnce = true
				break
			}
			_, _ = conn.Write(encode(z.answer(v)))
		}
		_ = conn.Close()
	}
}

// session returns a transaction that creates a session.
func session(z int64) standin.Packet {
	b := wire.AppendLong(wire.AppendLong(wire.AppendInt(wire.AppendLong(nil, 1<<56|z), 0), z), 1)
	return standin.Packet{Kind: standin.Proposal, Zxid: z, Data: wire.AppendInt(wire.AppendInt(b, int32(wire.OpCreateSession)), 30_000)}
}

// reconfigured returns a transaction with which the ensemble changes its members.
func reconfigured(z int64, members string) standin.Packet {
	b := wire.AppendLong(wire.AppendLong(wire.AppendInt(wire.AppendLong(nil, 1<<56), 0), z), 1)
	b = wire.AppendString(wire.AppendInt(b, int32(wire.OpReconfig)), membersPath)
	return standin.Packet{Kind: standin.Proposal, Zxid: z, Data: wire.AppendInt(wire.AppendString(b, members), 1)}
}

// ensemble is a stand-in that replaces server 2, and a ZooKeeper.
type ensemble struct {
	*Options
	z             *zooKeeper
	found         zkfiles.LoadSummary  // of the files before
	leaders       <-chan zxid.ServerID // receives the ZooKeeper that serves the clients
	quorumAddress string               // where followers connect to the stand-in
	end           func()
}

const standInID = 2

// start starts a stand-in among ZooKeepers.
func start(t *testing.T, id zxid.ServerID, answer func(standin.Vote) standin.Vote) *ensemble {
	t.Helper()
	own := []net.Listener{listen(t), listen(t)}
	leaders := make(chan zxid.ServerID, 10)
	z := &zooKeeper{t: t, id: id, votes: listen(t), quorum: listen(t), standIn: own[0].Addr().String(), answer: answer,
		firstVotes: make(chan standin.Vote, 10)}
	fixture := &ensemble{Options: stoppedZooKeeper(t, vfs.OS{}, "3.9.6"), z: z, leaders: leaders, quorumAddress: own[1].Addr().String()}
	fixture.Disk.Server = standInID
	var err error
	_, fixture.found, err = fixture.load()
	require.NoError(t, err)
	e := &Ensemble{Tick: time.Second, Leader: func(id zxid.ServerID) { leaders <- id },
		Network: peer.Options{Self: standInID, Log: zerolog.Nop(), ServerListener: own[0], LeaderListener: own[1],
			Peers: []addressing.Contact{{ID: id, Addresses: []addressing.PeerAddresses{{ElectionAddress: z.votes.Addr().String(), LeaderAddress: z.quorum.Addr().String()}}}}}}
	for n := range 3 {
		e.Members = append(e.Members, zab.Member{ID: zxid.ServerID(n + 1), Voter: true, Vote: quorum.Vote{Weight: 1}})
	}
	go z.vote(standInID)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- fixture.Ensemble(ctx, e) }()
	fixture.end = func() {
		stop()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	}
	return fixture
}

// expect waits for a packet.
func expect(t *testing.T, conversation *learner.Conversation, kind standin.PacketKind, z int64) {
	t.Helper()
	if p, err := conversation.Receive(); err != nil || p.Kind != kind || p.Zxid != z {
		t.Fatalf("got %+v, %v, want packet %d with 0x%x", p, err, kind, z)
	}
}

func send(t *testing.T, conversation *learner.Conversation, all ...standin.Packet) {
	t.Helper()
	require.NoError(t, conversation.Send(all))
}

// TestFollow lets a stand-in follow a leader. ZooKeeper's files then have what it has acknowledged.
func TestFollow(t *testing.T) {
	for _, id := range []zxid.ServerID{1, 3} {
		t.Run(fmt.Sprint("leader ", id), func(t *testing.T) { follow(t, id) })
	}
}

func follow(t *testing.T, id zxid.ServerID) {
	fixture := start(t, id, func(standin.Vote) standin.Vote { return standin.Vote{State: standin.VoteLeading, Leader: id, Round: 1} })
	leader, before := fixture.z, fixture.found
	var conversation *learner.Conversation
	for hello := (standin.Packet{}); hello.Kind != standin.FollowerInfo; { // it also looks for stand-ins
		conn, err := leader.quorum.Accept()
		require.NoError(t, err)
		conversation = learner.Answer(conn, time.Minute)
		hello, _ = conversation.Receive()
	}
	const epoch = 1 << 32
	send(t, conversation, standin.Packet{Kind: standin.LeaderInfo, Zxid: epoch, Data: []byte{0, 1, 0, 0}})
	expect(t, conversation, standin.AckEpoch, before.Zxid)
	send(t, conversation, standin.Packet{Kind: standin.Diff, Zxid: before.Zxid + 1}, session(before.Zxid+1),
		standin.Packet{Kind: standin.Commit, Zxid: before.Zxid + 1},
		standin.Packet{Kind: standin.NewLeader, Zxid: epoch})
	expect(t, conversation, standin.Acknowledge, epoch)
	send(t, conversation, standin.Packet{Kind: standin.UpToDate, Zxid: -1}, session(epoch+1))
	for _, want := range []zxid.ServerID{0, id} {
		if leader := <-fixture.leaders; leader != want {
			t.Errorf("server %d serves clients, want %d", leader, want)
		}
	}
	got := map[int64]bool{}
	for range 2 {
		p, err := conversation.Receive()
		if err != nil || p.Kind != standin.Acknowledge {
			t.Fatalf("got %+v, %v", p, err)
		}
		got[p.Zxid] = true
	}
	if !got[epoch] || !got[epoch+1] {
		t.Errorf("acknowledged: %v", got)
	}
	stored := &Options{DataDirs: fixture.DataDirs, Log: fixture.Log} // the server uses its own
	_, after, err := stored.load()
	current, _ := os.ReadFile(filepath.Join(folder(fixture.Data), currentEpochFile))
	if err != nil || after.Zxid != epoch+1 || after.Sessions != before.Sessions+2 || string(current) != "1" {
		t.Errorf("ZooKeeper's files have %+v, %v, and epoch %s", after, err, current)
	}
	for range 2 {
		if v := <-leader.firstVotes; v.State != standin.VoteLooking {
			t.Errorf("no ZooKeeper answers the vote %+v, with which a connection begins", v)
		}
	}
	// The leader still needs its followers when the members change.
	send(t, conversation, reconfigured(epoch+2, "server.2=a:1:2:participant;0.0.0.0:3\nversion=100000002"), session(epoch+3))
	expect(t, conversation, standin.Acknowledge, epoch+2)
	expect(t, conversation, standin.Acknowledge, epoch+3)
	fixture.end()
}

// TestLend: if no ZooKeeper has the newest transactions, the stand-in leads until they have them.
func TestLend(t *testing.T) {
	const id, round = 1, 5
	elected := make(chan bool, 1)
	fixture := start(t, id, func(v standin.Vote) standin.Vote {
		if v.State == standin.VoteLeading {
			select {
			case elected <- true:
			default:
			}
		}
		if v.Leader == standInID && v.Zxid >= 0 {
			v.State = standin.VoteLooking
			return v
		}
		return standin.Vote{Leader: id, Zxid: 1, Round: round}
	})
	<-elected
	l := learner.Learner{Dialer: new(net.Dialer).DialContext, Timeout: time.Minute}
	conversation, err := l.Converse(t.Context(), fixture.quorumAddress)
	require.NoError(t, err)
	const epoch = 1 << 32
	hello := wire.AppendLong(wire.AppendInt(wire.AppendLong(nil, id), 0x10000), 0)
	send(t, conversation, standin.Packet{Kind: standin.FollowerInfo, Data: hello})
	expect(t, conversation, standin.LeaderInfo, epoch)
	send(t, conversation, standin.Packet{Kind: standin.AckEpoch, Zxid: 1, Data: make([]byte, 4)})
	expect(t, conversation, standin.Snapshot, fixture.found.Zxid)
	got := tree.NewLoader()
	require.NoError(t, conversation.ReceiveTree(got, io.Discard))
	expect(t, conversation, standin.NewLeader, epoch)
	send(t, conversation, standin.Packet{Kind: standin.Acknowledge, Zxid: epoch})
	expect(t, conversation, standin.UpToDate, -1)
	send(t, conversation, standin.Packet{Kind: standin.Acknowledge, Zxid: epoch})
	if _, err := conversation.Receive(); err == nil {
		t.Error("the stand-in still leads")
	}
	stored := &Options{DataDirs: fixture.DataDirs, Log: fixture.Log}
	want, _, err := stored.load()
	if err != nil || got.Tree().Digest() != want.Tree.Digest() {
		t.Errorf("the ZooKeeper has another tree (%v)", err)
	}
	fixture.end()
}
