package members

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// configStyle is how operators configure a server. It edits the server's files and the command of its service. A server that is
// the only one has no table.
type configStyle func(s *site, m *processes.Server, all []*processes.Server)

func nodeTable(s *site, m *processes.Server, all []*processes.Server) {
	m.Args = []string{processes.Binary, "serve", "--data", m.Data}
	if len(all) == 1 {
		m.Args = append(m.Args, "--client-address", m.Client)
		return
	}
	m.Args = append(m.Args, "--id", fmt.Sprint(m.ID), "--nodes", s.writeTable(m, all))
}

// zooCfg is as ZooKeeper's oldest manuals have it.
func zooCfg(s *site, m *processes.Server, all []*processes.Server) {
	text := fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=%s\nclientPort=%d\n", m.Data, m.Ports[2])
	if len(all) > 1 {
		text += processes.ServerLines(all...)
	}
	s.cluster.WriteZooCfg(m, text)
}

// container has the variables of the official image. As in many compose files, a server writes 0.0.0.0 for itself. It then learns
// its address from the others, so one that has moved must know it.
func container(_ *site, member *processes.Server, all []*processes.Server) {
	var servers []string
	for _, o := range all {
		host := o.Host
		if o == member && member.Host != movedTo {
			host = "0.0.0.0"
		}
		servers = append(servers, fmt.Sprintf("server.%d=%s:%d:%d;%d", o.ID, host, o.Ports[1], o.Ports[0], o.Ports[2]))
	}
	member.Args = []string{processes.Binary, "container"}
	member.Env = []string{fmt.Sprint("ZOO_MY_ID=", member.ID), "ZOO_SERVERS=" + strings.Join(servers, " "),
		"ZOO_DATA_DIR=" + member.Data, "ZOO_DATA_LOG_DIR=" + member.Dir + "/log", "ZOO_CONF_DIR=" + member.Dir + "/conf"}
}

// movedTo is the new address of server 3.
const movedTo = "127.0.0.33"

// site has the machines of one cluster, and a client that writes all the time.
type site struct {
	*testing.T
	configStyle configStyle
	cluster     *processes.Cluster
	writer      *client.Client
	session     int64
	written     atomic.Int32
}

// newMachine prepares a server with a loopback address of its own. Ports of loopback are free on all its addresses.
func (s *site) newMachine(number int, host string) *processes.Server {
	s.Helper()
	return s.cluster.Add(number, processes.Spec{Host: host, Ports: [3]int(processes.FreePorts(s, 3))})
}

func (s *site) write(m *processes.Server, name, text string) (file string) {
	s.Helper()
	file = filepath.Join(m.Dir, name)
	require.NoError(s, os.WriteFile(file, []byte(text), 0o644))
	return file
}

// writeTable gives m a node table with all these servers.
func (s *site) writeTable(m *processes.Server, all []*processes.Server) (file string) {
	s.Helper()
	text := "# number IP server_port leader_port client_port\n"
	for _, o := range all {
		text += fmt.Sprintf("%d %s %d %d %d\n", o.ID, o.Host, o.Ports[0], o.Ports[1], o.Ports[2])
	}
	return s.write(m, "nodes.txt", text)
}

// restart stops a server gracefully if it runs, starts it, and waits until it serves.
func (s *site) restart(m *processes.Server) {
	s.Helper()
	m.End(time.Minute)
	s.cluster.Start(m)
	s.cluster.AwaitServing(m)
}

// configure edits the files of these machines, and restarts or starts one server after the other.
func (s *site) configure(all ...*processes.Server) {
	s.Helper()
	for _, m := range all {
		s.configStyle(s, m, all)
		s.restart(m)
	}
}

// awaitMembers waits until these are the members, as /zookeeper/config lists them, and all of them vote.
func (s *site) awaitMembers(all ...*processes.Server) {
	s.Helper()
	want := ""
	for _, m := range all {
		want += fmt.Sprintf("%d %s:%d:%d %s\n", m.ID, m.Host, m.Ports[1], m.Ports[0], m.Client)
	}
	got := ""
	defer func() {
		if s.Failed() {
			s.Logf("got\n%swant\n%s", got, want)
		}
	}()
	processes.Eventually(s, fmt.Sprintf("%d members", len(all)), func() bool {
		text, _, err := s.writer.GetConfig(s.Context())
		members, parseErr := wire.ParseEnsemble(string(text))
		got = ""
		for _, m := range members {
			got += fmt.Sprintf("%d %s:%d %s\n", m.Number, m.QuorumAddress(), m.ElectionPort, m.ClientAddress())
		}
		if err != nil || parseErr != nil || got != want {
			return false
		}
		for _, m := range all {
			if mode := m.Mode(); mode != "leader" && mode != "follower" {
				return false
			}
		}
		return true
	})
}

// writeAlways opens a session that all servers may serve, and writes in it until the test ends.
func (s *site) writeAlways(addresses []string) (stop func()) {
	s.Helper()
	s.writer = processes.Connect(s, client.Options{Servers: addresses, SessionTimeout: 40 * time.Second})
	s.session = s.writer.SessionID()
	_, err := s.writer.Create(s.Context(), "/here", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(s, err)
	ctx, cancel := context.WithCancel(s.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for ctx.Err() == nil {
			if _, err := s.writer.Set(ctx, "/here", nil, client.AnyVersion); err == nil {
				s.written.Add(1)
			}
		}
	})
	return func() { cancel(); writer.Wait() }
}

func (s *site) awaitWrites() {
	s.Helper()
	before := s.written.Load()
	processes.Eventually(s, "writes go on", func() bool { return s.written.Load() > before+10 })
}

// TestEditedFiles changes the members as operators of ZooKeeper do: they edit the same file on all machines, and restart one
// server at a time. In the end, every minority may fail, and the client still has its session.
func TestEditedFiles(t *testing.T) {
	t.Parallel()
	for name, configStyle := range map[string]configStyle{"node table": nodeTable, "zoo.cfg": zooCfg, "container": container} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &site{T: t, configStyle: configStyle, cluster: processes.Empty(t)}
			if err := os.Chmod(filepath.Dir(t.TempDir()), 0o755); err != nil { // a container's server is another user
				t.Fatal(err)
			}
			var members []*processes.Server
			var addresses []string
			for i := range 5 {
				members = append(members, s.newMachine(i+1, fmt.Sprintf("127.0.0.%d", i+1)))
				addresses = append(addresses, members[i].Client)
			}
			moved := s.newMachine(3, movedTo)
			s.configure(members[0])
			defer s.writeAlways(append(addresses, moved.Client))()
			s.awaitWrites()

			s.configure(members[:3]...)
			s.awaitMembers(members[:3]...)
			s.configure(members...)
			s.awaitMembers(members...)
			members[0].Kill() // without the first two, the new ones must vote
			members[1].Kill()
			s.awaitWrites()
			members[2].End(time.Minute)
			members[2] = moved
			s.configure(members...)
			s.awaitMembers(members...)
			s.configure(members[:3]...)
			s.awaitMembers(members[:3]...)
			members[3].Kill()
			members[4].Kill()

			for _, down := range members[:3] {
				down.Kill()
				s.awaitWrites()
				s.configure(members[:3]...)
				s.awaitMembers(members[:3]...)
			}
			written := s.written.Load() // before the read, because the client still writes
			if stat, found, err := s.writer.Exists(t.Context(), "/here"); err != nil || !found || s.writer.SessionID() != s.session ||
				stat.Version < written-1 {
				t.Errorf("session %x became %x; the node: %v, %v", s.session, s.writer.SessionID(), found, err)
			}
		})
	}
}

// TestHostIsRenamed: a server with 0.0.0.0 in its own line gets another name in the others' files, and the old name still leads to it.
func TestHostIsRenamed(t *testing.T) {
	t.Parallel()
	s := &site{T: t, cluster: processes.Empty(t)}
	s.configStyle = func(s *site, m *processes.Server, all []*processes.Server) {
		text := fmt.Sprintf("dataDir=%s\n", m.Data)
		for _, o := range all {
			host := o.Host
			if o == m {
				host = "0.0.0.0"
			}
			text += fmt.Sprintf("server.%d=%s:%d:%d;%s\n", o.ID, host, o.Ports[1], o.Ports[0], o.Client)
		}
		s.cluster.WriteZooCfg(m, text)
	}
	var members []*processes.Server
	for i := range 3 {
		members = append(members, s.newMachine(i+1, fmt.Sprintf("127.0.0.%d", i+1)))
	}
	for _, founder := range members {
		s.configStyle(s, founder, members)
		s.cluster.Start(founder)
	}
	s.cluster.AwaitServing(members...)
	s.writer = processes.Connect(t, client.Options{Servers: []string{members[0].Client}, SessionTimeout: 40 * time.Second})
	s.awaitMembers(members...)

	members[2].Host = movedTo
	s.configure(members...)
	s.awaitMembers(members...)
}
