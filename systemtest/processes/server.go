package processes

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
)

// Server is one server of a cluster: its files, its addresses, and its latest process.
type Server struct {
	*process.Process // nil before the first start
	ID               int
	Dir              string // for its own files; only servers from NewServer and Cluster.Add have one
	Data             string // its data directory
	Log              string // its log file
	Host             string
	Ports            [3]int // server_port, leader_port and client_port
	Client           string // the address for clients

	// These fields take effect when the server starts.
	ZooCfg   string   // a file that replaces the node table and the settings; empty for none
	Args     []string // the program and all its arguments; nil lets Cluster.Start run the cluster's Program
	Env      []string // variables in addition to those of this process
	WorkDir  string   // empty for that of this process
	OwnGroup bool     // it gets a process group of its own, so that Ctrl-C does not reach it

	join     []string // flags that replace the node table
	flags    []string // further flags of serve
	settings string   // a file that replaces the cluster's settings; empty for none
	command  []string // a wrapper command, with its arguments, that runs the server's program
}

// NewServer returns a server that keeps its files in dir, and belongs to no Cluster. It creates nothing. The caller
// sets Args, calls Launch, and must end the process. NewServer ignores the fields Name, Words, Settings and Flags of
// the spec.
func NewServer(id int, dir string, spec Spec) *Server {
	return &Server{
		ID:      id,
		Dir:     dir,
		Data:    cmp.Or(spec.Data, filepath.Join(dir, "data")),
		Log:     dir + ".log",
		Host:    spec.Host,
		Ports:   spec.Ports,
		Client:  net.JoinHostPort(spec.Host, strconv.Itoa(spec.Ports[2])),
		command: spec.Command,
	}
}

// Launch starts the program in Args, and does not wait for it.
func (s *Server) Launch() error { return s.launch(s.Args) }

func (s *Server) launch(args []string) error {
	cmd := s.Cmd(args...)
	if s.OwnGroup {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	}
	p, err := process.Start(cmd, s.Log)
	if err != nil {
		return fmt.Errorf("server %d: %w", s.ID, err)
	}
	s.Process = p
	return nil
}

// Cmd returns a command that runs on the server's machine, with its variables and in its working directory.
func (s *Server) Cmd(args ...string) *exec.Cmd {
	args = slices.Concat(s.command, args)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = s.WorkDir
	cmd.Env = append(cmd.Environ(), s.Env...)
	return cmd
}

// Start starts a server, and does not wait for it.
func (c *Cluster) Start(s *Server) {
	c.t.Helper()
	if err := s.launch(c.args(s)); err != nil {
		c.t.Fatal(err)
	}
}

// args returns the program that a server runs next, and its arguments.
func (c *Cluster) args(server *Server) []string {
	if server.Args != nil {
		return server.Args
	}
	if server.ZooCfg != "" {
		return server.ZabkeeperArgs(c.Program)
	}
	args := []string{c.Program, "serve", "--id", strconv.Itoa(server.ID), "--data", server.Data}
	if server.join == nil {
		args = append(args, "--nodes", c.table)
	}
	args = append(args, server.join...)
	args = append(args, server.flags...)
	if settings := cmp.Or(server.settings, c.settings); settings != "" {
		args = append(args, "--config", settings)
	}
	return args
}

// StartAll starts the servers that do not run, and waits until all serve.
func (c *Cluster) StartAll() {
	c.t.Helper()
	for _, s := range c.Servers {
		if s.Ended() {
			c.Start(s)
		}
	}
	c.AwaitServing(c.Servers...)
}

// Restart kills a server, starts it again and waits until it serves.
func (c *Cluster) Restart(s *Server) {
	c.t.Helper()
	s.Kill()
	c.Start(s)
	c.AwaitServing(s)
}

// KillTogether kills servers at the same moment: none of them learns that another one died.
func KillTogether(servers ...*Server) {
	for _, s := range servers {
		s.Signal(syscall.SIGKILL)
	}
	for _, s := range servers {
		s.Wait()
	}
}

// Word sends a four-letter word and returns the reply, which is empty if the server cannot be reached.
func (s *Server) Word(word string) string { return Word(s.Client, word) }

// Word sends a four-letter word to an address.
func Word(address, word string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	answer, _ := client.FourLetterWord(ctx, address, word)
	return answer
}

// Mode is leader, follower, observer or standalone; it is empty while the server does not serve.
func (s *Server) Mode() string { return Status(s.Client, "Mode") }

// Zxid is the last transaction that the server has applied, or 0 while it does not serve.
func (s *Server) Zxid() uint64 {
	zxid, _ := strconv.ParseUint(Status(s.Client, "Zxid"), 0, 64)
	return zxid
}

// Status returns the value of the named line in a server's reply to srvr. It is empty while the server does not serve.
func Status(address, name string) string { return client.Line(Word(address, "srvr"), name+": ") }

// ReadLog returns everything that the server has logged.
func (s *Server) ReadLog() string {
	b, _ := os.ReadFile(s.Log)
	return string(b)
}

// LastLines returns the last n lines of the server's log.
func (s *Server) LastLines(n int) string {
	lines := strings.Split(strings.TrimSpace(s.ReadLog()), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
