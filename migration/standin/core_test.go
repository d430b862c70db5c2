package standin

import (
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// started returns server 2 of three, whose disk has d.
func started(d Disk) *Core {
	o := Options{Self: 2, Settle: 1000, Patience: 1000, Incarnation: zab.Incarnation{2}, Cluster: [16]byte{2}}
	for id := range zxid.ServerID(3) {
		o.Members = append(o.Members, zab.Member{ID: id + 1, Voter: true})
	}
	return New(o, d)
}

// finish does all disk work.
func finish(c *Core) {
	for w := c.Work(); w != nil; w = c.Work() {
		c.Done(w.Disk.Digest)
	}
}

func TestOnePromiseForEachEpoch(t *testing.T) {
	c := started(Disk{Accepted: 5, Current: 4})
	c.Hear(1, &Status{Role: Leading, Epoch: 5, Step: Promised})
	if s := c.Status(); c.Work() != nil || s.Role != Looking {
		t.Errorf("it follows another leader of the epoch that it has promised: %+v", s)
	}
	c.Hear(1, &Status{Role: Leading, Epoch: 6, Step: Promised})
	if s := c.Status(); s.Step != Begun || s.Disk.Accepted != 5 {
		t.Errorf("it tells a promise before that is on disk: %+v", s)
	}
	finish(c)
	if s := c.Status(); s.Role != Following || s.Step != Promised || s.Disk.Accepted != 6 {
		t.Errorf("a new epoch: %+v", s)
	}
}

// TestNewestLeads: a server can start, with a newer history, after another one has begun to lead.
func TestNewestLeads(t *testing.T) {
	c := started(Disk{Accepted: 4, Current: 4, Last: zxid.New(4, 7)})
	c.Tick(1)
	c.Hear(1, &Status{Disk: Disk{Accepted: 4, Current: 4, Last: zxid.New(4, 6)}})
	c.Tick(2000)
	finish(c)
	if s := c.Status(); s.Role != Leading || s.Epoch != 5 {
		t.Fatalf("it should lead: %+v", s)
	}
	newer := Status{Role: Following, Leader: 2, Epoch: 5, Step: Promised, Disk: Disk{Accepted: 5, Current: 4, Last: zxid.New(4, 8)}}
	c.Hear(3, &newer)
	if s := c.Status(); s.Role == Leading || c.Work() != nil && c.Work().Disk.Current == 5 {
		t.Errorf("it leads a server with a newer history: %+v", s)
	}
}

// TestHistoryIsCopiedBeforeTheEpoch: with the leader's epoch, but without its history, a server would look newer than it is.
func TestHistoryIsCopiedBeforeTheEpoch(t *testing.T) {
	core := started(Disk{Accepted: 4, Current: 4, Last: zxid.New(4, 500)})
	leader := Status{Role: Leading, Epoch: 6, Step: Promised, Disk: Disk{Accepted: 6, Current: 5, Last: zxid.New(4, 400), Digest: 1}}
	if !leader.Disk.newer(&core.self.Disk) || core.self.Disk.newer(&leader.Disk) {
		t.Error("the history of a later epoch is newer, even if it is shorter")
	}
	core.Hear(1, &leader)
	finish(core)
	copied := leader
	copied.Step, copied.Disk.Current = Accepted, 6
	core.Hear(1, &copied)
	if w := core.Work(); w == nil || w.Copy != 1 || w.Disk.Current != 4 {
		t.Fatalf("first, it does %+v", w)
	}
	finish(core)
	if s := core.Status(); s.Step != Accepted || s.Disk.Current != 6 || s.Disk.Last != leader.Disk.Last {
		t.Errorf("then it has %+v", s)
	}
}

// TestUndoneFounding: ZooKeeper's files are open again if the next leader does not know the founding record.
func TestUndoneFounding(t *testing.T) {
	cfg := zab.Configuration{Cluster: [16]byte{1}, Members: []zab.Member{{ID: 1, Voter: true}}}
	closed := Disk{Accepted: 5, Current: 5, Founding: &Founding{Epoch: 5, Config: zab.AppendConfiguration(nil, &cfg)}}
	if text := string(closed.CurrentEpochFile()); !strings.HasPrefix(text, closedLine) {
		t.Errorf("ZooKeeper can start with %q", text)
	}
	c := started(closed)
	c.Hear(1, &Status{Role: Leading, Epoch: 8, Disk: Disk{Founding: &Founding{Epoch: 8, Config: []byte("?")}}})
	if c.Work() != nil {
		t.Error("it follows a leader with an invalid record")
	}
	c.Hear(1, &Status{Role: Leading, Epoch: 7, Step: Accepted, Disk: Disk{Accepted: 7, Current: 7}})
	finish(c)
	d := c.Status().Disk
	if text := string(d.CurrentEpochFile()); text != "7" {
		t.Errorf("ZooKeeper reads %q", text)
	}
}

func FuzzReadCurrentEpoch(f *testing.F) {
	cfg := zab.Configuration{Cluster: [16]byte{1}, Members: []zab.Member{{ID: 1, Voter: true}}}
	d := Disk{Current: 5, Founding: &Founding{Epoch: 5, Config: zab.AppendConfiguration(nil, &cfg)}}
	f.Add(d.CurrentEpochFile())
	f.Add(d.JoinedFile())
	f.Add([]byte("12\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var got, again Disk
		var joined bool
		var err error
		if n := allocation.Bytes(func() { joined, err = got.ReadCurrentEpoch(b) }); n > uint64(64*len(b)+64<<10) {
			t.Fatalf("%d bytes of input allocate %d", len(b), n)
		}
		if err != nil || joined {
			return
		}
		if _, err := again.ReadCurrentEpoch(got.CurrentEpochFile()); err != nil || again.Current != got.Current ||
			(again.Founding == nil) != (got.Founding == nil) {
			t.Errorf("got %+v, %v, want %+v", again, err, got)
		}
	})
}
