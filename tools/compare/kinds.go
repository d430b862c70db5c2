package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The peers.
const (
	zabkeeper = "zabkeeper"
	zooKeeper = "zookeeper"
	etcd      = "etcd"
	floor     = "floor" // tools/floor: what no replicated server can avoid
)

// peerNames lists all peers in the order of the table.
var peerNames = []string{zabkeeper, zooKeeper, etcd, floor}

// kind says how to start and query the servers of a peer.
type kind struct {
	name    string
	command func(e *ensemble, s *server) ([]string, error)
	role    func(s *server) string // leader or follower; empty if it does not serve
	probe   func(s *server) error  // writes something and waits for the acknowledgement
}

func (l *lab) kinds() map[string]*kind {
	return map[string]*kind{
		zabkeeper: {name: zabkeeper, role: modeOf, probe: probeZooKeeper,
			command: func(e *ensemble, s *server) ([]string, error) {
				cfg, err := writeZooCfg(e, s)
				return []string{l.zabkeeper, "serve", "--log-level", "warn", "--zoocfg", cfg}, err
			}},
		zooKeeper: {name: zooKeeper, role: modeOf, probe: probeZooKeeper,
			command: func(e *ensemble, s *server) ([]string, error) {
				cfg, err := writeZooCfg(e, s)
				return append(compatibility.Java("", "-Djava.awt.headless=true", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"), cfg), err
			}},
		etcd: {name: etcd, role: etcdRole, probe: probeEtcd, command: etcdCommand},
		floor: {name: floor, role: func(*server) string { return floor }, probe: probeZooKeeper,
			command: func(e *ensemble, s *server) ([]string, error) {
				leader := fmt.Sprintf("127.0.0.1:%d", e.servers[0].ports[1])
				return []string{l.floor, strconv.Itoa(s.number), s.client, leader, filepath.Join(s.dir, "data", "log")}, nil
			}},
	}
}

// writeZooCfg writes a zoo.cfg for zabkeeper and ZooKeeper. It has the defaults, except that the number
// of connections from one host is not limited.
func writeZooCfg(e *ensemble, s *server) (string, error) {
	data := filepath.Join(s.dir, "data")
	var b strings.Builder
	fmt.Fprintf(&b, "tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=%s\nclientPort=%d\n"+
		"clientPortAddress=%s\n"+
		"maxClientCnxns=0\nadmin.enableServer=false\n4lw.commands.whitelist=*\nautopurge.snapRetainCount=3\n"+
		"autopurge.purgeInterval=1\n", data, s.ports[0], s.host)
	for _, o := range e.servers {
		fmt.Fprintf(&b, "server.%d=%s:%d:%d\n", o.number, o.host, o.ports[1], o.ports[2])
	}
	b.WriteString(e.options.lines)
	cfg := filepath.Join(s.dir, "zoo.cfg")
	if err := os.WriteFile(filepath.Join(data, "myid"), []byte(strconv.Itoa(s.number)), 0o644); err != nil {
		return "", err
	}
	return cfg, os.WriteFile(cfg, []byte(b.String()), 0o644)
}

// etcdQuotaBytes is enough for a million keys and their history.
const etcdQuotaBytes = 8 << 30

func etcdCommand(e *ensemble, s *server) ([]string, error) {
	var cluster []string
	for _, o := range e.servers {
		cluster = append(cluster, fmt.Sprintf("m%d=http://127.0.0.1:%d", o.number, o.ports[1]))
	}
	client, peer := "http://"+s.client, fmt.Sprintf("http://127.0.0.1:%d", s.ports[1])
	return []string{"etcd", "--name", fmt.Sprintf("m%d", s.number), "--data-dir", filepath.Join(s.dir, "data"),
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
		"--initial-cluster", strings.Join(cluster, ","), "--initial-cluster-state", "new",
		"--quota-backend-bytes", strconv.Itoa(etcdQuotaBytes), "--logger", "zap", "--log-level", "warn"}, nil
}

// askTimeout is how long a query to a server may take.
const askTimeout = 2 * time.Second

func modeOf(s *server) string { return processes.Status(s.client, "Mode") }

var askHTTP = &http.Client{Timeout: askTimeout, Transport: &http.Transport{DisableKeepAlives: true}}

func etcdRole(s *server) string {
	r, err := askHTTP.Get("http://" + s.client + "/metrics")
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
func probeEtcd(s *server) error {
	key := base64.StdEncoding.EncodeToString([]byte("probe"))
	r, err := askHTTP.Post("http://"+s.client+"/v3/kv/put", "application/json",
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
