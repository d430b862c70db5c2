package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// ServerStatus is what a server reports about itself. The server may be a ZooKeeper.
type ServerStatus struct {
	ID          uint32 `json:"number,omitempty"`
	Address     string `json:"address"`
	Role        string `json:"role"`
	Epoch       int64  `json:"epoch"`
	Counter     int64  `json:"counter"`
	Zxid        string `json:"zxid,omitempty"`
	Connections int    `json:"connections"`
	Version     string `json:"version,omitempty"`
	Problem     string `json:"problem,omitempty"`

	// RoundTripMs and LagMs are measured by the leader. They are nil if the leader has no figures for this server.
	RoundTripMs *float64 `json:"round_trip_ms,omitempty"`
	LagMs       *int64   `json:"lag_ms,omitempty"`
}

// Release returns the version of the server's program: zabkeeper's bare number, or "ZooKeeper 3.8.4".
func (s *ServerStatus) Release() string { return (&diagnosis.Server{Version: s.Version}).Release() }

// RoleDown is the role of a server that does not answer.
const RoleDown = "down"

// StatusOf combines what server s reports about itself with what its leader knows about it. leader may be nil.
func StatusOf(s, leader *diagnosis.Server) ServerStatus {
	status := ServerStatus{ID: s.ID, Address: s.Address, Role: string(s.Role), Epoch: s.Epoch(), Counter: s.Counter(),
		Zxid: s.Zxid, Connections: s.Connections, Version: s.Version}
	status.Problem = cmp.Or(s.Waits, s.Problem, s.Unreached)
	if s.Failure != nil {
		status.Problem = s.Failure.Evidence
	}
	if f := leader.Follower(s.ID); f != nil {
		if f.RoundTripMs > 0 { // earlier releases measure nothing
			status.RoundTripMs = &f.RoundTripMs
			status.LagMs = &f.LagMs
		}
		if !f.UpToDate {
			status.Problem = cmp.Or(status.Problem, "not in sync with the leader")
		}
	}
	status.Problem = cmp.Or(status.Problem, leader.Doubt(s.ID))
	return status
}

// askServers queries the server at each address in servers, and fills in its status.
func askServers(ctx context.Context, asker remote.Asker, servers []ServerStatus) {
	var named []diagnosis.Server
	for _, s := range servers {
		named = append(named, diagnosis.Server{ID: s.ID, Address: s.Address})
	}
	for i, s := range asker.Servers(ctx, named) {
		servers[i] = StatusOf(&s, nil)
		if !s.Answered() {
			servers[i].Role = RoleDown
		}
	}
}

// probeTimeout is less than the time that container engines allow for a health check.
const probeTimeout = 5 * time.Second

// Probe prints the role of the first server in c.Servers. It returns an error instead if that server is down or reports
// that it is not serving. If the address is a wildcard such as 0.0.0.0, Probe connects to localhost.
func (c *Cluster) Probe(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	servers := []ServerStatus{{Address: c.probedAddress()}}
	askServers(ctx, remote.Asker{Dial: c.Dialer, Timeout: probeTimeout}, servers)
	// Every other role passes the probe. In particular, a server whose tree is being replaced must not be restarted.
	if s := &servers[0]; s.Role == RoleDown || s.Role == string(diagnosis.NotServing) {
		return console.Exit(console.StatusFailed, errors.New(wording.PrintableLine(s.Role+": "+s.Problem)))
	}
	_, err := fmt.Fprintf(out, "Mode: %s\n", wording.PrintableLine(servers[0].Role))
	return err
}

func (c *Cluster) probedAddress() string {
	address := c.Servers[0]
	if !isWildcard(address) {
		return address
	}
	_, port, _ := net.SplitHostPort(address) // isWildcard has split it
	return net.JoinHostPort("localhost", port)
}

// SendsTLSAlert reports whether the server that Probe asks runs, but refuses this command's certificate, or the lack of one.
func (c *Cluster) SendsTLSAlert(ctx context.Context) bool {
	_, err := remote.Asker{Dial: c.Dialer, Timeout: wordTimeout}.Word(ctx, c.probedAddress(), "srvr")
	return isTLSAlert(err)
}
