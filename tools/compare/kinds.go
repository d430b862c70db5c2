package main

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The peers.
const (
	zabkeeper = "zabkeeper"
	zooKeeper = "zookeeper"
	etcd      = "etcd"
	floor     = "floor" // tools/floor: what no replicated server can avoid
)

// zooKeeperVersion is the release that is fetched from Maven Central.
const zooKeeperVersion = "3.9.6"

// peerNames lists all peers in the order of the table.
var peerNames = []string{zabkeeper, zooKeeper, etcd, floor}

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
				}
				return s.ZooKeeperArgs(l.zooKeeperJars, flags...), err
			}},
		etcd: {name: etcd, role: etcdRole, probe: probeEtcd, command: etcdCommand},
		floor: {name: floor, role: func(*processes.Server) string { return floor }, probe: probeZooKeeper,
			command: func(e *ensemble, s *processes.Server) ([]string, error) {
				leader := fmt.Sprintf("127.0.0.1:%d", e.servers[0].Ports[1])
				return []string{l.floor, strconv.Itoa(s.ID), s.Client, leader, filepath.Join(s.Data, "log")}, nil
			}},
	}
}

// writeZooCfg writes a zoo.cfg for zabkeeper and ZooKeeper. It has the defaults, except that the number
// of connections from one host is not limited.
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

// etcdQuotaBytes is enough for a million keys and their history.
const etcdQuotaBytes = 8 << 30

func etcdCommand(e *ensemble, s *processes.Server) ([]string, error) {
	var cluster []string
	for _, other := range e.servers {
		cluster = append(cluster, fmt.Sprintf("m%d=http://127.0.0.1:%d", other.ID, other.Ports[1]))
	}
	client, peer := "http://"+s.Client, fmt.Sprintf("http://127.0.0.1:%d", s.Ports[1])
	return []string{"etcd", "--name", fmt.Sprintf("m%d", s.ID), "--data-dir", s.Data,
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
		"--initial-cluster", strings.Join(cluster, ","), "--initial-cluster-state", "new",
		"--quota-backend-bytes", strconv.Itoa(etcdQuotaBytes), "--logger", "zap", "--log-level", "warn"}, nil
}

// queryTimeout is how long a query to a server may take.
const queryTimeout = 2 * time.Second

var queryClient = &http.Client{Timeout: queryTimeout, Transport: &http.Transport{DisableKeepAlives: true}}

func etcdRole(s *processes.Server) string {
	r, err := queryClient.Get("http://" + s.Client + "/metrics")
	if err != nil {
		return ""
	}
	defer func() { _ = r.Body.Close() }()
	b, _ := io.ReadAll(r.Body)
	switch text := string(b); {
	case client.Line(text, "etcd_server_is_leader ") == "1":
		return "leader"
	case client.Line(text, "etcd_server_has_leader ") == "1":
		return "follower"
	}
	return ""
}

// probeEtcd writes a key through the HTTP gateway, which needs no client library.
func probeEtcd(s *processes.Server) error {
	key := base64.StdEncoding.EncodeToString([]byte("probe"))
	r, err := queryClient.Post("http://"+s.Client+"/v3/kv/put", "application/json",
		strings.NewReader(fmt.Sprintf(`{"key":%q}`, key)))
	if err != nil {
		return err
	}
	defer func() { _ = r.Body.Close() }()
	if r.StatusCode != http.StatusOK {
		return fmt.Errorf("a put returned %s", r.Status)
	}
	return nil
}
