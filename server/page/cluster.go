package page

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/server/remote"
	"github.com/zabkeeper/zabkeeper/wire"
)

type server struct {
	wire.ServerStatus        // Mode can also be "down"
	Address           string `json:"address"`
	Self              bool   `json:"self"` // the server that serves this page
}

// askTime is the time for a near server's answer, less than the page's refresh interval.
const askTime = 800 * time.Millisecond

// cluster returns the state of each member. A server that does not answer counts as down.
func (p *Page) cluster(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), askTime)
	defer cancel()
	self, err := client.Status(ctx, p.opt.Status, "this server") // which may serve no clients
	if err != nil {
		refuse(w, err)
		return
	}
	own := server{ServerStatus: *self, Self: true}
	members := own.Ensemble()
	if len(members) == 0 {
		own.Voter = true
		answer(w, map[string]any{"servers": []server{own}})
		return
	}
	servers := make([]server, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		all.Go(func() {
			s := own
			if m.Number != own.Number && m.OnlyLocal(members) {
				s = server{ServerStatus: wire.ServerStatus{Mode: "unknown", Why: "its address for clients is only valid on its own machine"}}
			} else if m.Number != own.Number {
				s = server{ServerStatus: wire.ServerStatus{Mode: "down"}}
				status, err := remote.AskSelfWithin(r.Context(), m.ClientAddress(), askTime)
				if err == nil {
					s.ServerStatus = status.ServerStatus
				} else if errors.Is(err, client.ErrNotZabkeeper) { // such as a ZooKeeper that will take over
					s.Why = err.Error()
				}
			}
			s.Number, s.Address, s.Voter = m.Number, m.ClientAddress(), !m.Observer
			servers[i] = s
		})
	}
	all.Wait()
	answer(w, map[string]any{"servers": servers})
}
