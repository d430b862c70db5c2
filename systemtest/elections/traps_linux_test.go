package elections

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// trap is a change that open connections may not notice.
type trap struct {
	name     string
	settings string // in TOML, or withLogins
	before   func(s *site)
	set      func(s *site, a, b *processes.Server) // a and b follow
	refusal  string                                // a part of the answer; "" for a yes
	delayed  bool                                  // a cache or a timeout must expire first
	badFiles bool                                  // the first follower could not start with its files
}

const (
	withSecret       = "[server_tls]\nenabled = true\nsecret_file = \"secret\"\n"
	withCertificates = "[server_tls]\nenabled = true\ncertificate = \"own.pem\"\ntrusted = \"ca.pem\"\n"
	withLogins       = "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true\n"

	// The indexes of processes.Server.Ports.
	serverPort = 0
	leaderPort = 1
)

var traps = []trap{
	{
		name:    "closed from the start",
		before:  func(s *site) { s.closePort(leaderPort, s.Servers[:2]...) },
		refusal: "the TCP connection timed out",
	},
	{
		name:    "closed later",
		set:     func(s *site, a, b *processes.Server) { s.closePort(leaderPort, a, b) },
		refusal: "the TCP connection timed out",
	},
	{
		name: "stateful firewall",
		set: func(s *site, _, _ *processes.Server) {
			s.closePort(serverPort, s.Servers...)
			s.closePort(leaderPort, s.Servers...)
		},
		refusal: "the TCP connection timed out",
	},
	{
		name:    "names point elsewhere",
		set:     func(s *site, a, b *processes.Server) { s.rename("127.0.0.1", a, b) },
		refusal: "connection refused",
		delayed: true,
	},
	{
		name:    "names point to the leader",
		set:     func(s *site, a, b *processes.Server) { s.rename(s.AwaitLeader().Host, a, b) },
		refusal: "it leads to server",
		delayed: true,
	},
	{
		name:     "new secret on the first line",
		settings: withSecret,
		set:      func(s *site, a, _ *processes.Server) { s.edit(a, "secret", "a", strings.Repeat("b", 64)+"\na") },
		refusal:  "the TLS handshake failed",
		delayed:  true,
	},
	{
		name:     "new CA",
		settings: withCertificates,
		set:      func(s *site, a, _ *processes.Server) { s.issue(a, s.t.TempDir(), time.Hour) },
		refusal:  "unknown authority",
		delayed:  true,
	},
	{
		name:     "expired certificate",
		settings: withCertificates,
		set:      func(s *site, a, _ *processes.Server) { s.issue(a, s.authority, 15*time.Second) },
		refusal:  "expired",
		badFiles: true,
		delayed:  true,
	},
	{
		name:    "followers apart",
		set:     func(s *site, a, b *processes.Server) { s.network.Set(network.Between(a.ID, b.ID)...) },
		refusal: "do not reach each other",
	},
	{
		name:     "password changed and restarted",
		settings: withLogins,
		set: func(s *site, a, _ *processes.Server) {
			s.setPassword(a, "new")
			a.Kill()
			s.Start(a)
		},
		refusal: "no quorum would remain",
	},
	{
		name:     "password changed and reloaded",
		settings: withLogins,
		set: func(s *site, a, _ *processes.Server) {
			s.setPassword(a, "new")
			a.Signal(syscall.SIGHUP)
		},
	},
	{
		name: "closed on one",
		set:  func(s *site, _, b *processes.Server) { s.closePort(leaderPort, b) },
	},
	{
		name: "only server_port closed",
		set:  func(s *site, _, _ *processes.Server) { s.closePort(serverPort, s.Servers...) },
	},
	{
		name: "names removed",
		set: func(s *site, a, b *processes.Server) {
			s.rename("#", a, b)
			processes.Eventually(s.t, "the names are missed", func() bool {
				s.mayStop(a)
				return strings.Contains(a.ReadLog(), "using its last known address")
			})
		},
	},
	{
		name: "wrong port in one table",
		set: func(s *site, a, b *processes.Server) {
			row := fmt.Sprintf("%s %d ", nameOf(b), b.Ports[serverPort])
			s.edit(a, "nodes.txt", fmt.Sprint(row, b.Ports[leaderPort]), row+"9")
			s.Restart(a)
		},
		delayed: true,
	},
	{
		name: "no file descriptors",
		set: func(s *site, a, b *processes.Server) {
			s.exhaustFiles(a)
			s.exhaustFiles(b)
		},
	},
}

// TestMayStopIsTrue asks whether the leader may stop, kills it, and compares.
func TestMayStopIsTrue(t *testing.T) {
	network.Need(t)
	for _, trap := range traps {
		t.Run(trap.name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, trap.settings)
			if trap.before != nil {
				trap.before(s)
			}
			s.StartAll()
			leader, others := s.AwaitLeader(), s.Followers()
			processes.Eventually(t, "the cluster is whole", func() bool {
				yes, answer := s.mayStop(leader)
				return yes || strings.Contains(answer, "leader_port")
			})
			if trap.set != nil {
				trap.set(s, others[0], others[1])
			}
			processes.Eventually(t, "the answer is right", func() bool {
				yes, answer := s.mayStop(leader)
				isRight := yes == (trap.refusal == "") && strings.Contains(answer, trap.refusal)
				require.False(t, yes && !isRight && !trap.delayed, answer)
				require.False(t, trap.refusal == "" && strings.Contains(answer, "cannot connect"), answer)
				return isRight
			})
			processes.Eventually(t, "a restart is allowed if it can cure the fault", func() bool {
				yes, answer := s.mayStop(others[0])
				if trap.badFiles {
					return !yes && strings.Contains(answer, "may not come back")
				}
				return yes
			})

			logged := len(others[1].ReadLog())
			leader.Kill()
			if trap.refusal == "" {
				s.AwaitServing(others...)
				s.AwaitLeader()
				return
			}
			processes.Eventually(t, "the outage lasts, and its cause is named", func() bool {
				require.NotContains(t, []string{others[0].Mode(), others[1].Mode()}, "leader")
				return strings.Contains(others[1].ReadLog()[logged:], "cannot connect to another server")
			})
		})
	}
}

// site has three servers, each with its own network, names and files.
type site struct {
	*processes.Cluster
	t         *testing.T
	network   *network.Namespaces
	authority string // its directory
}

func nameOf(server *processes.Server) string { return fmt.Sprintf("zk%d.test", server.ID) }

func newSite(t *testing.T, settings string) *site {
	s := &site{t: t, network: network.NewNamespaces(t, 3, false), authority: t.TempDir()}
	s.Cluster = processes.Empty(t)
	var table, hosts string
	for i, spec := range s.network.Specs() {
		const ownNames = `mount --bind hosts /etc/hosts && mount --bind nsswitch.conf /etc/nsswitch.conf && exec "$@"`
		spec.Command = slices.Concat(spec.Command, []string{"unshare", "--mount", "sh", "-c", ownNames, "sh"})
		server := s.Add(i+1, spec)
		table += fmt.Sprintln(server.ID, nameOf(server), spec.Ports[0], spec.Ports[1], spec.Ports[2])
		hosts += fmt.Sprintln(server.Host, nameOf(server))
	}
	for _, server := range s.Servers {
		server.WorkDir = server.Dir
		s.write(server, "hosts", hosts)
		s.write(server, "nsswitch.conf", "hosts: files\n")
		if settings == withLogins {
			s.setPassword(server, "old")
			server.Env = []string{"SERVER_JVMFLAGS=-Djava.security.auth.login.config=" + filepath.Join(server.Dir, "jaas.conf")}
			own := fmt.Sprintf("dataDir=%s\nclientPort=%d\ninitLimit=10\nsyncLimit=5\n", server.Data, server.Ports[2])
			s.WriteZooCfg(server, own+settings+processes.ServerLines(s.Servers...))
			continue
		}
		s.write(server, "nodes.txt", table)
		s.write(server, "server.toml", timeouts.InTOML(settings))
		s.write(server, "secret", strings.Repeat("a", 64))
		s.issue(server, s.authority, time.Hour)
		server.Args = []string{processes.Binary, "serve", "--id", fmt.Sprint(server.ID), "--data", server.Data,
			"--nodes", "nodes.txt", "--config", "server.toml"}
	}
	return s
}

// mayStop asks on the leader's machine, which knows the servers' names.
func (s *site) mayStop(server *processes.Server) (yes bool, answer string) {
	leader := s.AwaitLeader()
	out, err := leader.Cmd(processes.Binary, "status", leader.Client, "--may-stop", fmt.Sprint(server.ID)).CombinedOutput()
	s.t.Logf("%s", out)
	return err == nil, string(out)
}

func (s *site) write(server *processes.Server, file, text string) {
	require.NoError(s.t, os.WriteFile(filepath.Join(server.Dir, file), []byte(text), 0o600))
}

func (s *site) edit(server *processes.Server, file, from, to string) {
	text, err := os.ReadFile(filepath.Join(server.Dir, file))
	require.NoError(s.t, err)
	require.Contains(s.t, string(text), from)
	s.write(server, file, strings.Replace(string(text), from, to, 1))
}

// rename gives the names of some servers another address on all machines.
func (s *site) rename(address string, servers ...*processes.Server) {
	for _, machine := range s.Servers {
		for _, server := range servers {
			s.edit(machine, "hosts", server.Host+" "+nameOf(server), address+" "+nameOf(server))
		}
	}
}

// closePort drops new connections, and leaves the open ones.
func (s *site) closePort(port int, servers ...*processes.Server) {
	for _, server := range servers {
		rule := fmt.Sprintf("add rule inet faults input tcp dport %d tcp flags & (syn|ack) == syn drop", server.Ports[port])
		processes.Must(s.t, append(s.network.Enter(server.ID), "nft", rule)...)
	}
}

// issue makes a server trust the authority in a directory, and gives it a certificate from there.
func (s *site) issue(server *processes.Server, dir string, validity time.Duration) {
	request := certificates.Request{File: "own.pem", Name: nameOf(server), Hosts: []string{nameOf(server)}}
	require.NoError(s.t, certificates.Make(dir, validity, []certificates.Request{request}))
	processes.Must(s.t, "cp", dir+"/own.pem", dir+"/ca.pem", server.Dir)
}

func (s *site) setPassword(server *processes.Server, password string) {
	const module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
	s.write(server, "jaas.conf", fmt.Sprintf(`QuorumLearner { %s username="s" password=%q; };
QuorumServer { %[1]s user_s=%[2]q; };`, module, password))
}

// exhaustFiles lets clients hold a server's last file descriptors.
func (s *site) exhaustFiles(server *processes.Server) {
	for range 30 {
		processes.Connect(s.t, client.Options{Servers: []string{server.Client}})
	}
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", server.PID()))
	require.NoError(s.t, err)
	processes.Must(s.t, "prlimit", fmt.Sprint("--pid=", server.PID()), fmt.Sprint("--nofile=", len(open)))
}
