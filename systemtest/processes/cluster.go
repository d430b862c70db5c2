package processes

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
)

// Cluster is a set of servers that end with the test.
type Cluster struct {
	t        testing.TB
	dir      string
	table    string // the node table
	settings string // the file with the settings; empty for the defaults
	added    int    // number of calls of Add
	Program  string // the binary that servers run from their next start on
	Servers  []*Server
	Planned  []*Server // servers that have addresses already, and that Join starts later
}

// Spec says how one server runs.
type Spec struct {
	Host     string   // address of its row in the node table
	Name     string   // replaces Host in the node table; empty for none
	Ports    [3]int   // server_port, leader_port and client_port
	Words    string   // further words of the row, such as role=observer
	Settings string   // TOML for this server only, before any table
	Data     string   // data directory; empty for one in the test's own directory
	Command  []string // a wrapper command, with its arguments, that runs zabkeeper
	Flags    []string // further flags of serve
}

// Loopback returns specs of servers on free ports of loopback.
func Loopback(t testing.TB, size int) []Spec {
	t.Helper()
	ports := FreePorts(t, 3*size)
	specs := make([]Spec, size)
	for i := range specs {
		specs[i] = Spec{Host: "127.0.0.1", Ports: [3]int(ports[3*i : 3*i+3])}
	}
	return specs
}

// New starts a cluster and waits until it serves.
func New(t testing.TB, size int) *Cluster {
	t.Helper()
	return NewWith(t, size, "")
}

// NewWith is New with settings in TOML.
func NewWith(t testing.TB, size int, settings string) *Cluster {
	t.Helper()
	c := Prepare(t, Loopback(t, size), settings)
	c.StartAll()
	return c
}

// Empty returns a cluster without a node table and without servers.
func Empty(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{t: t, dir: t.TempDir(), Program: Binary}
	t.Cleanup(c.end)
	return c
}

// Add adds a server with an empty directory of its own, and does not start it. It is in no node table, so it needs a
// zoo.cfg or Args. Several servers may have the same number.
func (c *Cluster) Add(id int, spec Spec) *Server {
	c.t.Helper()
	needLoopbackAddress(c.t, spec.Host)
	c.added++
	dir := filepath.Join(c.dir, fmt.Sprint("machine-", c.added))
	if err := os.Mkdir(dir, 0o755); err != nil {
		c.t.Fatal(err)
	}
	s := NewServer(id, dir, spec)
	c.Servers = append(c.Servers, s)
	return s
}

// Prepare writes the files of a cluster, and starts nothing. The settings are for all servers.
func Prepare(t testing.TB, specs []Spec, settings string) *Cluster {
	t.Helper()
	cluster := Empty(t)
	if len(specs) > 1 {
		settings = timeouts.InTOML(settings)
	}
	if settings != "" {
		cluster.Configure(settings)
	}
	var table strings.Builder
	for i, spec := range specs {
		id := i + 1
		fmt.Fprintf(&table, "%d %s %d %d %d %s\n", id, cmp.Or(spec.Name, spec.Host), spec.Ports[0], spec.Ports[1], spec.Ports[2], spec.Words)
		s := cluster.serverFrom(id, spec)
		if spec.Settings != "" {
			s.settings = cluster.write(fmt.Sprintf("settings.%d.toml", id), spec.Settings+settings)
		}
		cluster.Servers = append(cluster.Servers, s)
	}
	cluster.table = cluster.write("nodes", table.String())
	return cluster
}

// server returns a server that starts from the node table, or joins.
func (c *Cluster) server(id int, name, host string, ports [3]int) *Server {
	return &Server{
		ID:     id,
		Data:   filepath.Join(c.dir, name),
		Log:    filepath.Join(c.dir, name+".log"),
		Host:   host,
		Ports:  ports,
		Client: fmt.Sprintf("%s:%d", host, ports[2]),
	}
}

// serverFrom is like Cluster.server, but takes the addresses, the directory and the command line from a spec.
func (c *Cluster) serverFrom(id int, spec Spec) *Server {
	s := c.server(id, strconv.Itoa(id), spec.Host, spec.Ports)
	s.Data = cmp.Or(spec.Data, s.Data)
	s.command = spec.Command
	s.flags = spec.Flags
	return s
}

func (c *Cluster) write(name, text string) (file string) {
	c.t.Helper()
	file = filepath.Join(c.dir, name)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		c.t.Fatal(err)
	}
	return file
}

// Configure changes the settings of all servers. They take effect when a server starts.
func (c *Cluster) Configure(settings string) {
	c.t.Helper()
	if len(c.Servers) > 1 {
		settings = timeouts.InTOML(settings)
	}
	c.settings = c.write("settings.toml", settings)
}

func (c *Cluster) end() {
	for _, s := range c.Servers {
		s.Kill()
		c.checkTreesAgreed(s)
	}
	if !c.t.Failed() {
		return
	}
	for _, s := range c.Servers {
		lines := 15
		if s.Dir != "" {
			lines = 150 // it may be a ZooKeeper, which logs a reason before long stack traces
		}
		c.t.Logf("last lines of server %d:\n%s", s.ID, s.LastLines(lines))
	}
}

// Plan chooses addresses for n servers that will join later, so that clients can know them already.
func (c *Cluster) Plan(n int) {
	c.t.Helper()
	c.PlanAt(Loopback(c.t, n)...)
}

// PlanAt is like Plan, for servers whose addresses are given. It ignores the fields Name, Words and Settings of each
// spec.
func (c *Cluster) PlanAt(specs ...Spec) {
	for _, spec := range specs {
		s := c.serverFrom(len(c.Servers)+len(c.Planned)+1, spec)
		p := spec.Ports
		s.join = []string{"--host", spec.Host, "--ports", fmt.Sprintf("%d,%d,%d", p[0], p[1], p[2]), "--join"}
		c.Planned = append(c.Planned, s)
	}
}

// Join starts the next planned server. It follows the leader, and is not a member yet.
func (c *Cluster) Join() *Server {
	c.t.Helper()
	var running []string
	for _, s := range c.Servers {
		if s.Running() {
			running = append(running, s.Client)
		}
	}
	s := c.Planned[0]
	c.Planned = c.Planned[1:]
	c.Servers = append(c.Servers, s)
	s.join = append(s.join, strings.Join(running, ","))
	c.Start(s)
	return s
}

// Drop kills a server that is no longer a member, and forgets it.
func (c *Cluster) Drop(s *Server) {
	s.Kill()
	c.Servers = slices.DeleteFunc(c.Servers, func(o *Server) bool { return o == s })
}

// Twin starts a second process with the same number as an existing server, as an operator may do by mistake. The new
// process has a separate directory and separate ports.
func (c *Cluster) Twin(server *Server) *Server {
	c.t.Helper()
	ports := FreePorts(c.t, 3)
	text, err := os.ReadFile(c.table)
	if err != nil {
		c.t.Fatal(err)
	}
	rows := strings.Split(strings.TrimSpace(string(text)), "\n")
	rows[server.ID-1] = fmt.Sprintf("%d 127.0.0.1 %d %d %d", server.ID, ports[0], ports[1], ports[2])
	twin := c.server(server.ID, fmt.Sprintf("%d.twin", server.ID), "127.0.0.1", [3]int(ports))
	twin.command, twin.settings = server.command, server.settings
	table := c.table
	c.table = c.write(fmt.Sprintf("nodes.twin.%d", server.ID), strings.Join(rows, "\n")+"\n")
	c.t.Cleanup(func() { twin.Kill() })
	c.Start(twin)
	c.table = table
	return twin
}

// Addresses are the client addresses of all servers, including the planned ones.
func (c *Cluster) Addresses() []string {
	var out []string
	for _, s := range slices.Concat(c.Servers, c.Planned) {
		out = append(out, s.Client)
	}
	return out
}

// ServerAt returns the server with this client address.
func (c *Cluster) ServerAt(address string) *Server {
	c.t.Helper()
	i := slices.IndexFunc(c.Servers, func(s *Server) bool { return s.Client == address })
	if i < 0 {
		c.t.Fatalf("no server has the address %q", address)
	}
	return c.Servers[i]
}

// Leader returns the server that leads, or nil.
func (c *Cluster) Leader() *Server {
	for _, s := range c.Servers {
		if s.Running() && s.Mode() == "leader" {
			return s
		}
	}
	return nil
}

// AwaitLeader waits until a server leads, and returns it.
func (c *Cluster) AwaitLeader() (leader *Server) {
	c.t.Helper()
	Eventually(c.t, "a server leads", func() bool { leader = c.Leader(); return leader != nil })
	return leader
}

// Followers returns all servers but the leader.
func (c *Cluster) Followers() []*Server {
	c.t.Helper()
	leader := c.AwaitLeader()
	return slices.DeleteFunc(slices.Clone(c.Servers), func(s *Server) bool { return s == leader })
}

// LastZxid returns the highest zxid that any server has applied.
func (c *Cluster) LastZxid() (last uint64) {
	for _, s := range c.Servers {
		last = max(last, s.Zxid())
	}
	return last
}

// AwaitServing waits until these servers serve clients. The test fails if one of them ends.
func (c *Cluster) AwaitServing(servers ...*Server) {
	c.t.Helper()
	for _, s := range servers {
		Eventually(c.t, fmt.Sprintf("server %d serves", s.ID), func() bool { return s.Mode() != "" || !s.Running() })
		if !s.Running() {
			c.t.Fatalf("server %d has ended: %s", s.ID, s.LastLines(1))
		}
	}
}

// Settle waits until all servers have applied the same transactions.
func (c *Cluster) Settle() {
	c.t.Helper()
	Eventually(c.t, "all servers have applied the same transactions", func() bool {
		for _, s := range c.Servers {
			if z := s.Zxid(); z == 0 || z != c.Servers[0].Zxid() {
				return false
			}
		}
		return true
	})
}

// Connect opens a session that the end of the test closes.
func Connect(t testing.TB, o client.Options) *client.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, err := client.Dial(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		_ = c.Close(ctx)
	})
	return c
}

// Connect opens a session that may use every server. The end of the test closes it.
func (c *Cluster) Connect(t testing.TB) *client.Client {
	t.Helper()
	return Connect(t, client.Options{Servers: c.Addresses()})
}
