package compatibility

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The kinds of servers.
const (
	Zabkeeper = "zabkeeper"
	ZooKeeper = "ZooKeeper"
)

// ZooKeeperInstalled reports whether there is a ZooKeeper to compare with.
func ZooKeeperInstalled() bool {
	_, err := os.Stat(filepath.SplitList(processes.ZooKeeperJars)[0])
	_, java := exec.LookPath("java")
	return err == nil && java == nil
}

// SuperPassword is the login of the super user on every server that this package starts.
const SuperPassword = "super:secret"

// superDigest is the digest of SuperPassword.
const superDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4="

// TickMs is short, so that sessions expire quickly.
const TickMs = 300

// MinSessionMs and MaxSessionMs bound the timeouts of sessions.
const (
	MinSessionMs = 2 * TickMs
	MaxSessionMs = 30_000
)

// Server is a process that serves clients, or several processes of one ensemble (see Several). It is a
// processes.Server with the settings that comparisons need.
type Server struct {
	*process.Process
	Name         string            // its kind
	Address      string            // for clients
	server       *processes.Server // its files and its command; the process is also in the embedded field
	startTimeout time.Duration     // how long it may take until it serves

	members     []*Server    // the servers that this one stands for; see Several
	connections atomic.Int64 // opened so far, to choose the next member
	latest      atomic.Int64 // the highest zxid in a reply of any member
}

// Configuration holds settings in addition to those that all servers have.
type Configuration struct {
	Lines     string   // of zoo.cfg
	Host      string   // where clients connect; empty means 127.0.0.1
	JAAS      string   // the text of a file with users; may be empty
	Java      []string // flags for ZooKeeper's JVM
	Flags     []string // for zabkeeper
	Jars      string   // ZooKeeper's class path; empty means Debian's, but the newest for New and NewEnsemble
	Observers int      // how many servers of an ensemble are observers: the last ones
	Logs      bool     // keep the logs in a dataLogDir, "logs" next to "data"
	// Numbers are the server numbers of an ensemble; nil means 1, 2 and 3.
	Numbers []int
	// SecurePorts are the ports at which an ensemble's servers accept clients with TLS; nil means no TLS.
	SecurePorts []int
	// AdminPorts are the ports at which an ensemble's servers answer admin commands; nil disables those commands.
	AdminPorts []int
	// Dynamic puts an ensemble's server lines into a dynamicConfigFile.
	Dynamic bool
	// Places selects the addresses in an ensemble's server lines.
	Places Places
	// Machines are where the servers of an ensemble run; nil means this machine. Only Host and Command count.
	Machines []processes.Spec
	machine  processes.Spec // where this server runs
	number   int            // this server's number in its ensemble
	members  string         // the server lines of its ensemble; empty for a standalone server
	// StartTime is how long the server may take until it serves; 0 means a minute.
	StartTime time.Duration
}

// New starts a server of a kind. It ends with the test.
func New(t testing.TB, kind string, c Configuration) *Server {
	t.Helper()
	s, err := start(t, kind, c)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func start(t testing.TB, kind string, c Configuration) (*Server, error) {
	t.Helper()
	s, err := newServer(kind, memoryDir(t), processes.FreePorts(t, 1)[0], withJars(t, kind, c))
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { s.Kill() })
	return s, s.Start()
}

// withJars chooses the newest ZooKeeper, unless c names another one.
func withJars(t testing.TB, kind string, c Configuration) Configuration {
	t.Helper()
	if kind != ZooKeeper {
		return c
	}
	processes.Need(t, kind, ZooKeeperInstalled())
	if c.Jars == "" {
		c.Jars = processes.ZooKeeperFromMaven(t, processes.NewestZooKeeper)
	}
	return c
}

// memoryDir returns a directory in memory if the system has one: these tests are not about disks.
func memoryDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "zabkeeper-compatibility") //nolint:usetesting // t.TempDir is on disk
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// StartZooKeeper starts a ZooKeeper in a directory.
func StartZooKeeper(dir string, port int, c Configuration) (*Server, error) {
	s, err := newServer(ZooKeeper, dir, port, c)
	if err != nil {
		return nil, err
	}
	return s, s.Start()
}

// StartZabkeeper starts a zabkeeper in a directory, where a ZooKeeper may have been.
func StartZabkeeper(dir string, port int, c Configuration) (*Server, error) {
	s, err := newServer(Zabkeeper, dir, port, c)
	if err != nil {
		return nil, err
	}
	return s, s.Start()
}

// Java is processes.Java.
func Java(jars string, flags ...string) []string { return processes.Java(jars, flags...) }

// quickJava saves a short-lived JVM much CPU time. These tests do not measure speed.
var quickJava = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}

func newServer(kind, dir string, port int, configuration Configuration) (*Server, error) {
	spec := processes.Spec{Host: cmp.Or(configuration.Host, "127.0.0.1"), Ports: [3]int{2: port}, Command: configuration.machine.Command}
	server := processes.NewServer(configuration.number, dir, spec)
	server.Log = filepath.Join(dir, "log")
	if err := writeConfiguration(server, configuration); err != nil {
		return nil, err
	}
	flags := configuration.Flags
	if !slices.Contains(flags, "--log-level") {
		flags = append([]string{"--log-level", "warn"}, flags...)
	}
	server.Args = server.ZabkeeperArgs(processes.Binary, flags...)
	if kind == ZooKeeper {
		// The servers do not remove containers and TTL nodes while replies are compared. Syncs are off: these tests
		// never cut the power.
		flags := slices.Concat(quickJava, []string{"-Xmx3g", "-Dzookeeper.forceSync=no",
			"-Dznode.container.checkIntervalMs=86400000", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"}, configuration.Java)
		if configuration.JAAS != "" {
			flags = append(flags, "-Djava.security.auth.login.config="+filepath.Join(dir, jaasName),
				"-Dzookeeper.fips-mode=false") // otherwise, it refuses DIGEST-MD5
		}
		server.Args = server.ZooKeeperArgs(configuration.Jars, flags...)
	}
	return &Server{Name: kind, Address: server.Client, server: server, startTimeout: cmp.Or(configuration.StartTime, time.Minute)}, nil
}

// jaasName is the file with the users.
const jaasName = "jaas.conf"

const configuration = `tickTime=%d
minSessionTimeout=%d
maxSessionTimeout=%d
dataDir=%s
clientPort=%d
clientPortAddress=%s
maxClientCnxns=0
admin.enableServer=false
4lw.commands.whitelist=*
extendedTypesEnabled=true
enforceQuota=true
DigestAuthenticationProvider.superDigest=%s
nio.sessionlessCnxnTimeout=2000
znode.container.checkIntervalMs=86400000
`

// adminLines enable the admin server at a port.
const adminLines = "admin.enableServer=true\nadmin.serverAddress=127.0.0.1\nadmin.serverPort=%d\n"

func writeConfiguration(server *processes.Server, config Configuration) error {
	text := fmt.Sprintf(configuration, TickMs, MinSessionMs, MaxSessionMs, server.Data, server.Ports[2], server.Host,
		superDigest) + config.Lines
	if config.Logs {
		text += "dataLogDir=" + filepath.Join(server.Dir, "logs") + "\n"
	}
	if config.JAAS != "" {
		text += "java.security.auth.login.config=" + jaasName + "\n"
	}
	if config.members != "" {
		text = timeouts.InZooCfg(text)
	}
	dynamic := filepath.Join(server.Dir, "zoo.cfg.dynamic")
	if config.Dynamic {
		text += "dynamicConfigFile=" + dynamic + "\n"
	} else {
		text += config.members
	}
	err := server.WriteZooCfg(text)
	if config.Dynamic {
		err = errors.Join(err, os.WriteFile(dynamic, []byte(config.members), 0o644))
	}
	if config.JAAS != "" {
		err = errors.Join(err, os.WriteFile(filepath.Join(server.Dir, jaasName), []byte(config.JAAS), 0o600))
	}
	if config.members != "" {
		err = errors.Join(err, server.WriteMyID())
	}
	return err
}

// Start starts the process, which must not run, and waits until it serves.
func (s *Server) Start() error {
	if err := s.Launch(); err != nil {
		return err
	}
	return s.await()
}

// Launch starts the process, which must not run.
func (s *Server) Launch() error {
	if err := s.server.Launch(); err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	s.Process = s.server.Process
	return nil
}

func (s *Server) await() error {
	if err := s.Await(context.Background(), s.startTimeout, func() bool { return s.mode() != "" }); err != nil {
		s.Kill()
		return fmt.Errorf("%s does not serve: %w", s.Name, err)
	}
	return nil
}

// Word sends a four-letter word and returns the reply, which is empty if the server cannot be reached.
func (s *Server) Word(word string) string { return processes.Word(s.Address, word) }

// mode is leader, follower, observer or standalone; it is empty while the server does not serve.
func (s *Server) mode() string { return processes.Status(s.Address, "Mode") }
