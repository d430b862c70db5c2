package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/input"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/wire"
)

// crowd returns more clients than a server serves without permits for their pipelines.
func (srv *server) crowd() (clients []*peer) {
	for range 520 {
		clients = append(clients, srv.dial())
	}
	for _, p := range clients {
		p.connect(wire.ConnectResponse{})
	}
	return clients
}

func (p *peer) pipeline(reads int, path string) {
	for range reads {
		p.write(1, wire.OpGetData, get(path))
	}
}

func TestPipelinesOfACrowdWaitForMemory(t *testing.T) {
	const reads, size, limit = 40, 1000, 4 << 20
	for name, beginsWithSync := range map[string]bool{"answered at once": false, "queued": true} {
		t.Run(name, func(t *testing.T) {
			srv := newServer(t, func(o *Options) { o.UnreadBytesMax, o.CostlySteps = limit, 2 })
			bystander := srv.connected()
			bystander.call(wire.OpCreate, create("/a", size))
			crowd := srv.crowd()
			want := reads
			if beginsWithSync {
				want++
			}
			for _, p := range crowd {
				p.sendSpace = 0
				if beginsWithSync {
					p.write(1, wire.OpSync, syncOf("/a"))
				}
				p.pipeline(reads, "/a")
			}
			srv.settle()
			unread := 0
			for _, p := range crowd {
				unread += p.conn.out.Len()
			}
			if most := limit/2 + len(crowd)*5000; unread > most {
				t.Errorf("the replies take %d bytes, want at most %d", unread, most)
			}
			bystander.pipeline(2, "/a")
			srv.settle()
			expect(t, bystander, "1:0", "1:0")

			for _, p := range crowd {
				p.allowOutput(2 * reads * size)
			}
			srv.settle()
			for _, p := range crowd {
				if got := len(p.replies()); got != want || p.closed {
					t.Fatalf("a client got %d of %d replies; closed: %v", got, want, p.closed)
				}
			}
			if unread := srv.service.unread.Bytes(); unread != 0 {
				t.Errorf("%d bytes still count as unread", unread)
			}
		})
	}
}

func TestPipelinesTakeTurnsOnlyInACrowd(t *testing.T) {
	const reads = 200
	srv := newServer(t, func(o *Options) { o.CostlySteps = 2 })
	alone := srv.connected()
	alone.pipeline(reads, "/")
	alone.step()
	if got := len(alone.replies()); got != reads {
		t.Errorf("without a crowd, a step has answered %d of %d reads", got, reads)
	}

	crowd := srv.crowd()
	first, second, third := crowd[0], crowd[1], crowd[2]
	for _, p := range crowd[:3] {
		p.conn.ReleaseBuffer() // as an idle connection does
		p.pipeline(reads, "/")
		p.step()
		wantPause(t, p, flowcontrol.ReplyPermit)
	}
	if !first.awake || second.awake {
		t.Errorf("the first has a permit: %v, the second: %v; want only the first, so that a processor stays free", first.awake, second.awake)
	}
	if got := third.conn.in.Size(); got != input.ShortBytes {
		t.Errorf("a connection that arrives while others wait holds a buffer of %d bytes", got)
	}
	srv.settle()
	for _, p := range crowd[:3] {
		if got := len(p.replies()); got != reads {
			t.Errorf("a client got %d of %d replies", got, reads)
		}
	}
}

func TestPipelinesThatAreNotReadGiveWay(t *testing.T) {
	const reads, size = 40, 1000
	srv := newServer(t, func(o *Options) { o.UnreadBytesMax = 1 << 20 })
	reader := srv.connected()
	reader.call(wire.OpCreate, create("/a", size))
	for _, frozen := range srv.crowd()[:15] {
		frozen.sendSpace = 0
		frozen.pipeline(reads, "/a")
		srv.settle()
	}
	reader.pipeline(reads, "/a")
	srv.settle()
	wantPause(t, reader, flowcontrol.ReplyPermit)
	for range 10 { // the frozen clients that are ahead in the line take the memory first
		srv.service.closeStalledReaders(srv.now)
		srv.now += stalledAfter
		srv.settle()
	}
	if got := len(reader.replies()); got != reads {
		t.Errorf("the client that reads got %d of %d replies", got, reads)
	}
}

func TestTurnsOfPipelinesAreShort(t *testing.T) {
	const reads, size = 100, 2000
	srv := newServer(t, func(o *Options) { o.CostlySteps = 2 })
	crowd := srv.crowd()
	first, second := crowd[0], crowd[1]
	first.call(wire.OpCreate, create("/a", size))
	for _, p := range []*peer{first, second} {
		p.pipeline(reads, "/a")
		p.step()
	}
	for turn := range 2 { // its later claims are larger than the second's, and sizes take turns
		first.step()
		require.LessOrEqual(t, len(first.replies()), reads/4, "replies in turn %d", turn)
	}
	require.True(t, second.awake && !first.awake, "the second is next")
}
