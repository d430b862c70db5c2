package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The peers are the systems that this program compares.
const (
	zabkeeper = "zabkeeper"
	zooKeeper = "zookeeper"
	floor     = "floor" // tools/floor, which does only what no replicated server can avoid
)

// zooKeeperVersion is the release that is fetched from Maven Central.
var zooKeeperVersion = processes.NewestZooKeeper

// peerNames lists all peers in the order of the table.
var peerNames = []string{zabkeeper, zooKeeper, floor}

// kind says how to start and query the servers of a peer.
type kind struct {
	name    string
	command func(e *ensemble, s *processes.Server) ([]string, error)
	role    func(s *processes.Server) string // leader or follower; empty if it does not serve
	probe   func(s *processes.Server) error  // writes something and waits for the acknowledgement
}

func (l *lab) kinds() map[string]*kind {
	return map[string]*kind{
		zabkeeper: {name: zabkeeper, role: (*processes.Server).Mode, probe: probeZooKeeper,
			command: func(e *ensemble, s *processes.Server) ([]string, error) {
				err := writeZooCfg(e, s)
				if mib := e.options.memoryMiB; mib > 0 {
					s.Env = []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", mib)}
				}
				return s.ZabkeeperArgs(l.zabkeeper, "--log-level", "warn"), err
			}},
		zooKeeper: {name: zooKeeper, role: (*processes.Server).Mode, probe: probeZooKeeper,
			command: func(e *ensemble, s *processes.Server) ([]string, error) {
				err := writeZooCfg(e, s)
				flags := []string{"-Djava.awt.headless=true"}
				if mib := e.options.memoryMiB; mib > 0 {
					flags = append(flags, fmt.Sprintf("-Xmx%dm", mib*3/4)) // the rest is for the JVM itself
				} else if !e.options.largeTree {
					flags = append(flags, "-Xmx1000m") // as in ZooKeeper's zkEnv.sh
				}
				return s.ZooKeeperArgs(l.zooKeeperJars, flags...), err
			}},
		floor: {name: floor, role: func(*processes.Server) string { return floor }, probe: probeZooKeeper,
			command: func(e *ensemble, s *processes.Server) ([]string, error) {
				leader := fmt.Sprintf("127.0.0.1:%d", e.servers[0].Ports[1])
				return []string{l.floor, strconv.Itoa(s.ID), s.Client, leader, filepath.Join(s.Data, "log")}, nil
			}},
	}
}

// writeZooCfg writes a zoo.cfg for zabkeeper and ZooKeeper. Apart from the ensemble's options, it keeps the usual
// values of the settings that affect the figures, except that the number of connections from one host is not limited.
func writeZooCfg(e *ensemble, s *processes.Server) error {
	text := fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=%s\nclientPort=%d\n"+
		"clientPortAddress=%s\n"+
		"maxClientCnxns=0\nadmin.enableServer=false\n4lw.commands.whitelist=*\nautopurge.snapRetainCount=3\n"+
		"autopurge.purgeInterval=1\n", s.Data, s.Ports[2], s.Host)
	text += processes.ServerLines(e.servers...) + e.options.extraSettings
	if e.options.tls {
		text += e.tlsLines(e.securePorts[s.ID-1])
	}
	return errors.Join(s.WriteZooCfg(text), s.WriteMyID())
}

// queryTimeout is how long a query to a server may take.
const queryTimeout = 2 * time.Second
