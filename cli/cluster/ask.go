package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/client"
)

// ServerStatus is what a server, also a ZooKeeper, tells about itself.
type ServerStatus struct {
	Number      uint32 `json:"number,omitempty"`
	Address     string `json:"address"`
	Role        string `json:"role"`
	Epoch       int64  `json:"epoch"`
	Counter     int64  `json:"counter"`
	Zxid        string `json:"zxid,omitempty"`
	Connections int    `json:"connections"`
	Version     string `json:"version,omitempty"`
	Problem     string `json:"problem,omitempty"`

	// As the leader sees this server; nil if it does not.
	RoundTripMs *float64 `json:"round_trip_ms,omitempty"`
	LagMs       *int64   `json:"lag_ms,omitempty"`
}

// Release returns the version of the server's program: "0.1.0", or "ZooKeeper 3.8.4".
func (s *ServerStatus) Release() string {
	version, _, _ := strings.Cut(s.Version, ", built on ")
	if _, own, is := strings.Cut(version, "-zabkeeper-"); is {
		return own
	}
	if version, _, _ = strings.Cut(version, "-"); version != "" { // then comes the commit
		version = "ZooKeeper " + version
	}
	return version
}

// The roles of servers that do not report one.
const (
	RoleDown       = "down"
	roleNotServing = "not serving"
)

// AskServers fills in what the servers at these addresses answer. timeout is as for Word.
func AskServers(ctx context.Context, servers []ServerStatus, timeout time.Duration) {
	var all sync.WaitGroup
	for i := range servers {
		all.Go(func() {
			s := &servers[i]
			answer, err := Word(ctx, s.Address, "srvr", timeout)
			if err != nil {
				s.Role, s.Problem = RoleDown, Reason(err)
				if Mute(err) {
					s.Problem = "connected, but no answer; clients may need TLS: --ca, --cert"
				}
				return
			}
			s.parse(answer)
			if s.Role != roleNotServing {
				return
			}
			if self, err := AskSelfWithin(ctx, s.Address, timeout); err == nil {
				s.Problem, s.Version = cmp.Or(self.Trouble, self.Why, s.Problem), self.Version
			}
		})
	}
	all.Wait()
}

// parse reads the answer to srvr. A server without a leader answers with a sentence
// instead, which becomes the Problem.
func (s *ServerStatus) parse(answer string) {
	s.Role = cmp.Or(client.Line(answer, "Mode: "), roleNotServing)
	if s.Role == roleNotServing {
		s.Problem, _, _ = strings.Cut(answer, "\n")
		return
	}
	s.Problem = cmp.Or(client.Line(answer, "Waiting: "), client.Line(answer, "Warning: "))
	s.Version = client.Line(answer, "Zookeeper version: ")
	s.Connections, _ = strconv.Atoi(client.Line(answer, "Connections: ")) // 0 if the answer is malformed
	zxid, err := strconv.ParseUint(client.Line(answer, "Zxid: "), 0, 64)
	if err != nil {
		return // it has ZooKeeper's place, and another server serves its clients
	}
	s.Epoch, s.Counter, s.Zxid = int64(zxid>>32), int64(zxid&(1<<32-1)), fmt.Sprintf("0x%x", zxid)
}

// probeTime is less than the time that container engines allow for a health check.
const probeTime = 5 * time.Second

// Probe returns an error unless the server at an address serves clients. A wildcard address
// stands for loopback.
func Probe(ctx context.Context, address string, env *Environment) error {
	if host, port, err := net.SplitHostPort(address); err == nil {
		if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
			address = net.JoinHostPort("localhost", port)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	servers := []ServerStatus{{Address: address}}
	AskServers(ctx, servers, probeTime)
	if s := &servers[0]; s.Role == RoleDown || s.Role == roleNotServing { // a server whose tree is being replaced must not be restarted
		return console.Exit(console.StatusFailed, errors.New(s.Role+": "+s.Problem))
	}
	_, err := fmt.Fprintf(env.Stdout, "Mode: %s\n", servers[0].Role)
	return err
}
