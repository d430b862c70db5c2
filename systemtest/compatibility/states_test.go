package compatibility

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// This file compares what programs see of a server besides their own requests, with the same files and in the same state.

var allStates = flag.Bool("all-states", false, "compare all set-ups and the scripts")

// setUp is a kind of zoo.cfg.
type setUp struct {
	name     string
	always   bool // also without -all-states
	single   bool // it has one server
	ownLine  bool // its one server has a server line
	readOnly bool
	secure   bool // it has a port for TLS, whose certificate is due for renewal
	config   Configuration
}

var setUps = []setUp{
	{name: "standalone", single: true},
	{name: "standalone with a server line", always: true, single: true, ownLine: true},
	{name: "classic lines", always: true, config: Configuration{Places: SamePorts}},
	{name: "ports in the lines", always: true, readOnly: true},
	{name: "an observer", config: Configuration{Observers: 1}},
	{name: "dynamic file", config: Configuration{Dynamic: true, Lines: "reconfigEnabled=true\n"}},
	{name: "dynamic file with classic lines", config: Configuration{Dynamic: true, Places: SamePorts, Lines: "reconfigEnabled=true\n"}},
	{name: "TLS and a warning", secure: true},
}

// referenceJars returns the class path of the ZooKeeper to compare with.
func referenceJars(t *testing.T) string {
	t.Helper()
	processes.Need(t, ZooKeeper, ZooKeeperInstalled())
	return processes.ZooKeeperFromMaven(t, processes.NewestZooKeeper)
}

// testbed is a set-up with its ports. Both kinds of servers use them, one after the other, so that their answers can be equal.
type testbed struct {
	*testing.T
	setUp
	ports []int
	tls   string // the directory with the certificates
}

func newTestbed(t *testing.T, s setUp, jars string) *testbed {
	t.Helper()
	ports := processes.FreePorts(t, EnsemblePorts+2*EnsembleSize)
	st := &testbed{T: t, setUp: s, ports: ports[:EnsemblePorts]}
	st.config.Jars = jars
	st.config.Lines += fmt.Sprintf("initLimit=100\nsyncLimit=20\nmaxSessionTimeout=%d\n", silentSessionMs)
	st.config.AdminPorts = ports[EnsemblePorts:][:EnsembleSize]
	if s.single {
		st.config.Lines += fmt.Sprintf(adminLines, st.config.AdminPorts[0])
	}
	if s.ownLine {
		st.config.Lines += fmt.Sprintf("server.1=localhost:%d:%d\n", st.ports[1], st.ports[2])
	}
	if s.readOnly {
		st.config.Lines += "readonlymode.enabled=true\n"
		st.config.Java = []string{"-Dreadonlymode.enabled=true"}
	}
	if s.secure {
		st.tls = t.TempDir()
		own := []certificates.Request{{File: "own.pem", Name: "zookeeper", Hosts: []string{"127.0.0.1"}}}
		if err := certificates.Make(st.tls, 10*time.Minute, own); err != nil { // it has been valid for an hour already
			t.Fatal(err)
		}
		st.config.SecurePorts = ports[EnsemblePorts+EnsembleSize:]
		st.config.Lines += fmt.Sprintf(tlsLines, st.config.SecurePorts[0], st.tls) + "secureClientPortAddress=127.0.0.1\n"
	}
	return st
}

// start starts the servers of a kind in a directory.
func (st *testbed) start(kind, dir string) (all []*Server) {
	st.Helper()
	st.Cleanup(func() { killAll(all) })
	var err error
	if st.single {
		var s *Server
		if s, err = newServer(kind, filepath.Join(dir, "1"), st.ports[0], st.config); err == nil {
			all, err = []*Server{s}, s.Start()
		}
	} else {
		all, err = startEnsemble(kind, dir, st.ports, st.config)
	}
	require.NoError(st, err)
	return all
}

func killAll(all []*Server) {
	for _, s := range all {
		s.Kill()
	}
}

// viewOf takes servers of a kind through all states.
func (st *testbed) viewOf(kind string) view {
	all := st.start(kind, memoryDir(st))
	defer killAll(all)
	v := view{}
	if st.secure && kind == Zabkeeper && !strings.Contains(all[0].Word("srvr"), "Warning: ") {
		st.Error("the server does not warn of its certificate")
	}
	st.querySettings(v, "healthy", all[0])
	seen := map[string]bool{}
	for _, s := range all {
		if mode := s.mode(); !seen[mode] {
			seen[mode] = true
			st.queryUnderUse(v, mode, s)
		}
	}
	st.queryZnodes(v, "healthy", all[0]) // last, so that this server has seen all sessions end before it is left alone
	if st.single {
		return v
	}
	state, answer := "no quorum", "null"
	if st.readOnly {
		state, answer = "read-only", "ro"
	}
	killAll(all[1:])
	processes.Eventually(st, kind+" has noticed that it is alone", func() bool { return all[0].Word("isro") == answer })
	st.querySettings(v, state, all[0])
	st.queryFigures(v, state, all[0])
	return v
}

// TestStates compares the znodes below /zookeeper, the four-letter words and the admin commands, line by line.
func TestStates(t *testing.T) {
	jars := referenceJars(t)
	for _, s := range setUps {
		t.Run(s.name, func(t *testing.T) {
			if !s.always && !*allStates {
				t.Skip("too slow for CI; 'make states' runs it")
			}
			t.Parallel()
			st := newTestbed(t, s, jars)
			compareViews(t, st.viewOf(ZooKeeper), st.viewOf(Zabkeeper))
		})
	}
}

// TestStatesDuringReplacement compares a ZooKeeper that follows with the server that has taken its place.
func TestStatesDuringReplacement(t *testing.T) {
	if !*allStates {
		t.Skip("too slow for CI; 'make states' runs it")
	}
	testbed := newTestbed(t, setUp{config: Configuration{Places: SamePorts}}, referenceJars(t))
	dir := memoryDir(t)
	old := testbed.start(ZooKeeper, dir)
	followerIndex := slices.IndexFunc(old, func(s *Server) bool { return s.mode() == "follower" })
	leader := old[slices.IndexFunc(old, func(s *Server) bool { return s.mode() == "leader" })]
	look := func(s *Server) view {
		processes.Eventually(t, "the leader has two followers", func() bool {
			return strings.Contains(leader.Word("mntr"), "zk_synced_followers\t2\n")
		})
		v := view{}
		testbed.querySettings(v, "stand-in", s)
		testbed.queryZnodes(v, "stand-in", s)
		testbed.queryUnderUse(v, "stand-in", s)
		testbed.querySettings(v, "its leader", leader)
		return v
	}
	theirs := look(old[followerIndex])
	old[followerIndex].Kill()
	replacing, err := Zabkeepers(dir, testbed.ports, testbed.config)
	require.NoError(t, err)
	t.Cleanup(replacing[followerIndex].Kill)
	require.NoError(t, replacing[followerIndex].Start())
	compareViews(t, theirs, look(replacing[followerIndex]))
}
