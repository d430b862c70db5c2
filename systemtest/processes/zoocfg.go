package processes

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
)

// A server with a zoo.cfg can run zabkeeper or ZooKeeper, one after the other on the same files.

// WriteZooCfg writes a zoo.cfg into Dir. From now on, the server starts with that file. WriteZooCfg also creates the
// data directory, which the text should name as dataDir.
func (s *Server) WriteZooCfg(text string) error {
	s.ZooCfg = filepath.Join(s.Dir, "zoo.cfg")
	return errors.Join(os.MkdirAll(s.Data, 0o755), writeFile(s.ZooCfg, text))
}

// WriteMyID writes the server's number into its data directory. With a zoo.cfg, each server of an ensemble needs that.
func (s *Server) WriteMyID() error {
	return writeFile(filepath.Join(s.Data, "myid"), fmt.Sprintln(s.ID))
}

func writeFile(file, text string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(text), 0o644)
}

// WriteZooCfg writes the zoo.cfg of a server, and its myid if the text has lines for servers.
func (c *Cluster) WriteZooCfg(s *Server, text string) {
	c.t.Helper()
	inEnsemble := strings.Contains("\n"+text, "\nserver.")
	if inEnsemble {
		text = timeouts.InZooCfg(text)
	}
	if err := s.WriteZooCfg(text); err != nil {
		c.t.Fatal(err)
	}
	if !inEnsemble {
		return
	}
	if err := s.WriteMyID(); err != nil {
		c.t.Fatal(err)
	}
}

// ServerLines returns the lines of a zoo.cfg that make these servers an ensemble.
func ServerLines(servers ...*Server) string {
	var lines strings.Builder
	for _, s := range servers {
		fmt.Fprintf(&lines, "server.%d=%s:%d:%d\n", s.ID, s.Host, s.Ports[1], s.Ports[0])
	}
	return lines.String()
}

// ZabkeeperArgs returns the Args with which a build of zabkeeper starts from the server's zoo.cfg.
func (s *Server) ZabkeeperArgs(program string, flags ...string) []string {
	return append([]string{program, "serve", "--zoocfg", s.ZooCfg}, flags...)
}

// ZooKeeperArgs returns the Args with which ZooKeeper starts from the server's zoo.cfg. The parameters are the same as
// for the function Java.
func (s *Server) ZooKeeperArgs(jars string, flags ...string) []string {
	return append(Java(jars, flags...), s.ZooCfg)
}

// Java returns the command that runs ZooKeeper, except for its zoo.cfg. If the class path 'jars' is empty, it runs
// Debian's ZooKeeper. The flags are for the JVM.
func Java(jars string, flags ...string) []string {
	const mainClass = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
	return slices.Concat([]string{"java"}, flags, []string{"-cp", cmp.Or(jars, ZooKeeperJars), mainClass})
}
