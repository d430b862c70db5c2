package compatibility

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// EnsembleSize is the number of servers in an ensemble, unless its Configuration has other Numbers.
const EnsembleSize = 3

// EnsemblePorts is the number of ports that such an ensemble needs: 3 for each server.
const EnsemblePorts = 3 * EnsembleSize

// NewEnsemble starts three servers of a kind, and waits until all serve. They end with the test.
func NewEnsemble(t testing.TB, kind string, c Configuration) []*Server {
	t.Helper()
	all, err := startEnsemble(kind, memoryDir(t), processes.FreePorts(t, EnsemblePorts), withJars(t, kind, c))
	t.Cleanup(func() {
		for _, s := range all {
			s.Kill()
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// StartZooKeepers starts an ensemble of ZooKeepers in a directory.
func StartZooKeepers(dir string, ports []int, c Configuration) ([]*Server, error) {
	return startEnsemble(ZooKeeper, dir, ports, c)
}

// Zabkeepers returns the servers of a cluster in a directory, where ZooKeepers may have been. They do not run yet.
func Zabkeepers(dir string, ports []int, c Configuration) ([]*Server, error) {
	return newMembers(Zabkeeper, dir, ports, c)
}

// Places selects which addresses the server lines of an ensemble have.
type Places int

// The kinds of Places.
const (
	OneAddress        Places = iota // all servers are at 127.0.0.1, with different ports
	TwoAddresses                    // each server is at 127.0.0.1 and 127.0.0.2 (multiAddress.enabled)
	AnywhereForItself               // the servers are at 127.0.0.1 to 3, and each writes 0.0.0.0 for itself, as in many containers
	SamePorts                       // the servers are at 127.0.0.1 to 3 and have the same port for clients, as ZooKeeper 3.4 needs it
)

// serverLine returns the line for server i as it appears in the zoo.cfg of the server with the index 'reader'.
func (c *Configuration) serverLine(i, reader int, ports []int) string {
	if c.Places == SamePorts {
		return fmt.Sprintf("server.%d=127.0.0.%d:%d:%d\n", c.Numbers[i], i+1, ports[1], ports[2])
	}
	p, role := ports[3*i:], "participant"
	if i >= len(c.Numbers)-c.Observers {
		role = "observer"
	}
	address, host := fmt.Sprintf("127.0.0.1:%d:%d", p[1], p[2]), cmp.Or(c.Host, "127.0.0.1")
	switch {
	case c.Machines != nil:
		host = c.Machines[i].Host
		address = fmt.Sprintf("%s:%d:%d", host, p[1], p[2])
	case c.Places == TwoAddresses:
		address += fmt.Sprintf("|127.0.0.2:%d:%d", p[1], p[2])
	case c.Places == AnywhereForItself && i == reader:
		address = fmt.Sprintf("0.0.0.0:%d:%d", p[1], p[2])
	case c.Places == AnywhereForItself:
		address = fmt.Sprintf("127.0.0.%d:%d:%d", i+1, p[1], p[2])
	}
	return fmt.Sprintf("server.%d=%s:%s;%s:%d\n", c.Numbers[i], address, role, host, p[0])
}

func startEnsemble(kind, dir string, ports []int, c Configuration) (servers []*Server, err error) {
	all, err := newMembers(kind, dir, ports, c)
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		if err := s.Launch(); err != nil {
			return servers, err
		}
		servers = append(servers, s)
	}
	// No server serves before all are running, because a new cluster needs every voter.
	for _, s := range servers {
		if err := s.await(); err != nil {
			return servers, err
		}
	}
	return servers, nil
}

func newMembers(kind, dir string, ports []int, configuration Configuration) (servers []*Server, err error) {
	if configuration.Numbers == nil {
		configuration.Numbers = []int{1, 2, 3}
	}
	if configuration.Places == TwoAddresses {
		configuration.Java = append(slices.Clip(configuration.Java), "-Dzookeeper.multiAddress.enabled=true") // 3.8.0 ignores it in zoo.cfg
	}
	for i := range configuration.Numbers {
		memberConfig := configuration
		memberConfig.number = configuration.Numbers[i]
		if configuration.SecurePorts != nil {
			memberConfig.Lines += fmt.Sprintf("secureClientPort=%d\n", configuration.SecurePorts[i])
		}
		if configuration.AdminPorts != nil {
			memberConfig.Lines += fmt.Sprintf(adminLines, configuration.AdminPorts[i])
		}
		for j := range configuration.Numbers {
			memberConfig.members += configuration.serverLine(j, i, ports)
		}
		port := ports[3*i]
		if configuration.Places == SamePorts {
			memberConfig.Host, port = fmt.Sprintf("127.0.0.%d", i+1), ports[0]
		}
		if configuration.Machines != nil {
			memberConfig.machine = configuration.Machines[i]
			memberConfig.Host = memberConfig.machine.Host
		}
		s, err := newServer(kind, filepath.Join(dir, strconv.Itoa(i+1)), port, memberConfig)
		if err != nil {
			return nil, err
		}
		servers = append(servers, s)
	}
	return servers, nil
}

// Several returns a single Server that stands for all members of an ensemble: each new connection goes to the next
// member. It cannot be started or killed.
func Several(members []*Server) *Server {
	return &Server{Name: "three servers", Address: members[0].Address, members: members}
}

// next returns the address for the next connection.
func (s *Server) next() string {
	if len(s.members) == 0 {
		return s.Address
	}
	return s.members[int(s.connections.Add(1)-1)%len(s.members)].Address
}

// noteZxid raises s.latest to the zxid of a reply.
func (s *Server) noteZxid(zxid int64) {
	for now := s.latest.Load(); len(s.members) > 0 && zxid > now; now = s.latest.Load() {
		if s.latest.CompareAndSwap(now, zxid) {
			return
		}
	}
}
