//go:build linux

package migration

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// ensembleSpec is an ensemble as an operator might have set it up, and how it is replaced. Empty fields stand for ZooKeeper's defaults.
type ensembleSpec struct {
	Version   string
	Numbers   []int // of the voters; nil for a standalone server
	Observer  bool
	Relative  bool   // the directories are relative to the working directory
	Data, Log string // dataDir and dataLogDir
	Ports     string // for clients: the "same" on each server, or others "in the lines", or others "in clientPort" only
	TLS       string // for clients: a certificate "per host" or a "shared" one
	Unified   bool   // TLS uses the port for plain clients
	Quorum    string // between servers: "tls"
	Logins    bool   // the servers log in to each other
	Kerberos  bool   // with a principal for each host
	Addresses bool   // access lists have the scheme ip
	Lines     []string
	AtOnce    bool // all ZooKeepers stop before the first one is replaced
	Kill      bool // instead of SIGTERM
}

func randomSpec(r *rand.Rand) *ensembleSpec {
	sometimes := func(oneIn int) bool { return r.IntN(oneIn) == 0 }
	oneOf := func(all ...string) string { return all[r.IntN(len(all))] }
	spec := &ensembleSpec{Version: oneOf(processes.NewestZooKeeper, previousZooKeeper, olderZooKeeper), Relative: sometimes(3),
		Kerberos: sometimes(4), Addresses: sometimes(3), Kill: sometimes(2),
		TLS: oneOf("", "", "", "per host", "per host", "shared"), Ports: "same"}
	layouts := [][2]string{{"data", ""}, {"data", "data"}, {"data", "data/"}, {"data", "data/log"}, {"data", "data/txlog"},
		{"data", "log"}, {"log/data", "log"}}
	layout := layouts[r.IntN(len(layouts))]
	spec.Data, spec.Log, spec.Unified = layout[0], layout[1], sometimes(3) && spec.TLS != ""
	for _, line := range []string{"digest.enabled=false", "snapshot.compression.method=" + oneOf("gz", "snappy"), "maxClientCnxns=4",
		"admin.enableServer=true", "autopurge.purgeInterval=1", "reconfigEnabled=true"} {
		if sometimes(3) {
			spec.Lines = append(spec.Lines, line)
		}
	}
	if sometimes(8) {
		return spec
	}
	spec.Numbers = [][]int{{1, 2, 3}, {0, 1, 2}, {0, 1, 2}, {3, 250, 7}}[r.IntN(4)]
	spec.Observer, spec.AtOnce = sometimes(4), sometimes(6)
	spec.Ports, spec.Quorum = oneOf("same", "in the lines"), oneOf("", "", "", "tls")
	switch r.IntN(24) {
	case 0:
		spec.Ports = "in clientPort"
	case 1, 3, 4, 5, 6, 7:
		spec.Logins = true
	case 2:
		spec.Lines = append(spec.Lines, "leaderServes=no")
	}
	return spec
}

func (d *ensembleSpec) has(line string) bool { return slices.Contains(d.Lines, line) }

// refusal returns what 'config check' must say about an ensemble that cannot be replaced like this; "" if it can.
func (d *ensembleSpec) refusal() string {
	switch {
	case d.AtOnce:
	case d.Ports == "in clientPort":
		return "does not accept clients at"
	case d.has("leaderServes=no"):
		return "leaderServes"
	}
	return ""
}

// refusesSomeClients reports whether replaced servers must send some clients to a ZooKeeper.
func (d *ensembleSpec) refusesSomeClients() bool {
	return d.Numbers != nil && !d.AtOnce && (d.Kerberos || d.Addresses || d.TLS == "per host")
}

// machine has a zoo.cfg, with which it runs ZooKeeper or zabkeeper.
type machine struct {
	*processes.Server
	secure, admin string   // addresses
	flags         []string // for a JVM
	replaced      bool
}

// randomEnsemble is a running ensemble that was built from an ensembleSpec.
type randomEnsemble struct {
	*ensembleSpec
	t        *testing.T
	dir      string // with certificates and keytabs
	cluster  *processes.Cluster
	machines []*machine
}

const (
	// outsider is the address of clients that are not in the servers' network, 127.0.0.0/24.
	outsider = "127.0.1.9"
)

const randomZooCfg = `tickTime=2000
initLimit=30
syncLimit=15
maxSessionTimeout=120000
snapCount=200
preAllocSize=256
forceSync=no
4lw.commands.whitelist=*
extendedTypesEnabled=true
znode.container.checkIntervalMs=86400000
DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4=
`

// setUp writes the files of all machines.
func setUp(t *testing.T, d *ensembleSpec) *randomEnsemble {
	t.Helper()
	ensemble := &randomEnsemble{ensembleSpec: d, t: t, dir: t.TempDir(), cluster: processes.Empty(t)}
	numbers := slices.Clone(d.Numbers)
	if d.Observer && d.Logins { // ZooKeeper would call an observer with a lower number, and skip the login
		numbers = append(numbers, 251)
	} else if d.Observer {
		numbers = append(numbers, 9)
	}
	ports, lines := processes.FreePorts(t, 4+max(len(numbers), 1)), ""
	for i := range max(len(numbers), 1) {
		spec := processes.Spec{Host: fmt.Sprintf("127.0.0.%d", i+2), Ports: [3]int{2: ports[4]}}
		if d.Ports != "same" {
			spec.Ports[2] = ports[4+i]
		}
		at := func(port int) string { return net.JoinHostPort(spec.Host, fmt.Sprint(port)) }
		m := &machine{Server: ensemble.cluster.Add(1, spec), secure: at(ports[2]), admin: at(ports[3])}
		m.Data = filepath.Join(m.Dir, d.Data)
		if d.Unified {
			m.secure = m.Client
		}
		if ensemble.machines = append(ensemble.machines, m); numbers == nil {
			break
		}
		m.ID = numbers[i]
		lines += fmt.Sprintf("server.%d=%s:%d", m.ID, at(ports[0]), ports[1])
		if i == len(d.Numbers) {
			lines += ":observer"
		}
		if d.Ports == "in the lines" {
			lines += ";" + m.Client
		}
		lines += "\n"
	}
	ensemble.write(ensemble.dir+"/hosts", "127.0.0.1 localhost\n") // so that Java asks no name server
	ensemble.makeCertificates()
	if d.Kerberos {
		ensemble.startKDC()
	}
	for _, m := range ensemble.machines {
		ensemble.configure(m, lines)
	}
	return ensemble
}

func (e *randomEnsemble) write(file, text string) {
	e.t.Helper()
	require.NoError(e.t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o750), os.WriteFile(file, []byte(text), 0o600)))
}

func (e *randomEnsemble) configure(m *machine, servers string) {
	in := m.Dir + "/"
	if e.Relative {
		in = "./"
	}
	lines := append([]string{"dataDir=" + in + e.Data}, e.Lines...)
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	listen := func(port, host, address string) {
		_, number, _ := net.SplitHostPort(address)
		add("%s=%s\n%s=%s", port, number, host, m.Host)
	}
	if e.Log != "" {
		add("dataLogDir=%s%s", in, e.Log)
	}
	if e.Ports != "in the lines" {
		listen("clientPort", "clientPortAddress", m.Client)
	}
	if e.has("admin.enableServer=true") { // ZooKeeper lacks the libraries for it here
		listen("admin.serverPort", "admin.serverAddress", m.admin)
	}
	if e.TLS != "" {
		add("serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\nssl.trustStore.location=%s/ca.pem", e.dir)
		add("ssl.keyStore.location=%s/%s.pem", e.dir, map[string]string{"per host": m.Host, "shared": "all"}[e.TLS])
		add("authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider\nclient.portUnification=%t", e.Unified)
	}
	if e.TLS != "" && !e.Unified {
		listen("secureClientPort", "secureClientPortAddress", m.secure)
	}
	jaas := ""
	if e.Quorum == "tls" {
		add("sslQuorum=true\nssl.quorum.keyStore.location=%[1]s/all.pem\nssl.quorum.trustStore.location=%[1]s/ca.pem", e.dir)
	}
	if e.Logins {
		add("quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true")
		add("fips-mode=false") // otherwise, ZooKeeper 3.9 refuses DIGEST-MD5
		jaas = quorumUsers
	}
	if e.Kerberos {
		add("authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider")
		add("security.auth_to_local=RULE:[1:$1@$0](worker@CORP.ORG)s/.*/app/ DEFAULT")
		jaas += kerberosLogin(e.dir, m.Host)
		m.flags = append(m.flags, "-Djava.security.krb5.conf="+e.dir+"/krb5.conf")
	}
	if jaas != "" {
		e.write(m.Dir+"/conf/jaas.conf", jaas)
		m.flags = append(m.flags, "-Djava.security.auth.login.config="+m.Dir+"/conf/jaas.conf")
	}
	m.Env = []string{"SERVER_JVMFLAGS=" + strings.Join(m.flags, " ")}
	m.WorkDir = m.Dir
	m.ZooCfg = "conf/zoo.cfg"
	e.write(filepath.Join(m.Dir, m.ZooCfg), randomZooCfg+strings.Join(lines, "\n")+"\n"+servers)
	e.write(filepath.Join(m.Data, "myid"), fmt.Sprintln(m.ID))
}

func (e *randomEnsemble) makeCertificates() {
	all := certificates.Request{File: "all.pem", Name: "servers", Hosts: []string{"127.0.0.1"}}
	requests := []certificates.Request{{File: "app.pem", Name: "app", Hosts: []string{"127.0.0.1"}}}
	for _, m := range e.machines {
		all.Hosts = append(all.Hosts, m.Host)
		requests = append(requests, certificates.Request{File: m.Host + ".pem", Name: m.Host, Hosts: []string{m.Host}})
	}
	require.NoError(e.t, certificates.Make(e.dir, 1000*time.Hour, append(requests, all)))
}

// startKDC starts Kerberos for the servers, and for a client in another realm.
func (e *randomEnsemble) startKDC() {
	var hosts []string
	for _, m := range e.machines {
		hosts = append(hosts, m.Host)
	}
	startRealms(e.t, e.dir, hosts, "worker@"+trustedRealm)
}

// startZooKeeper starts a JVM that costs little: it compiles once, verifies nothing, and has a small heap.
func (e *randomEnsemble) startZooKeeper(m *machine) {
	e.t.Helper()
	_, classPath, _ := strings.Cut(jars(e.t, e.Version), ":") // Java archives no classes with a directory in front
	flags := slices.Concat(smallJava, m.flags, []string{"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", "-XX:-UsePerfData",
		"-Djdk.net.hosts.file=" + e.dir + "/hosts", "-Dzookeeper.jmx.log4j.disable=true", "-Dzookeeper.nio.numWorkerThreads=0",
		"-Dlogback.configurationFile=" + absolute(e.t, "../compatibility/testdata/logback.xml")})
	if !e.has("admin.enableServer=true") {
		flags = append(flags, "-Dzookeeper.admin.enableServer=false")
	}
	m.replaced = false
	m.Args = m.ZooKeeperArgs(classPath, append(flags, e.archiveFlag(m))...)
	e.cluster.Start(m.Server)
}

// archivers has the machine whose JVM writes the archive of a version.
var archivers sync.Map

// archive is a file with the classes of a ZooKeeper, with which later ones start faster.
func (e *randomEnsemble) archive() string {
	return filepath.Join(filepath.Dir(processes.Binary), e.Version+".jsa")
}

// archiveFlag lets a JVM use the archive, or write it when it ends. That only pays in a long series.
func (e *randomEnsemble) archiveFlag(m *machine) string {
	if strings.Contains(*ensembleSeeds, "-") && !e.Kill && e.refusal() == "" {
		if _, taken := archivers.LoadOrStore(e.Version, m); !taken {
			return "-XX:ArchiveClassesAtExit=" + m.Dir + "/classes.jsa"
		}
	}
	if _, err := os.Stat(e.archive()); err != nil {
		return "-Xshare:auto"
	}
	return "-XX:SharedArchiveFile=" + e.archive()
}

func absolute(t *testing.T, file string) string {
	t.Helper()
	whole, err := filepath.Abs(file)
	require.NoError(t, err)
	return whole
}

func (e *randomEnsemble) startZabkeeper(m *machine) {
	e.t.Helper()
	m.replaced = true
	m.Args = m.ZabkeeperArgs(processes.Binary)
	e.cluster.Start(m.Server)
}

func (e *randomEnsemble) stop(m *machine) {
	if e.Kill {
		m.Kill()
	}
	m.End(time.Minute)
	_ = os.Rename(m.Dir+"/classes.jsa", e.archive()) // if this JVM has written one
}

// check runs 'config check'.
func (m *machine) check(flags ...string) (output string, ok bool) {
	out, err := m.Cmd(append([]string{processes.Binary, "config", "check", "--zoocfg", m.ZooCfg}, flags...)...).CombinedOutput()
	return string(out), err == nil
}

// await waits until a machine's program says something.
func (e *randomEnsemble) await(m *machine, what string, holds func() bool) {
	e.t.Helper()
	processes.Within(e.t, 3*time.Minute, fmt.Sprintf("server %d %s", m.ID, what), func() bool {
		if m.Ended() {
			e.t.Fatalf("server %d has ended before it %s", m.ID, what)
		}
		ok := holds()
		if !ok {
			time.Sleep(100 * time.Millisecond) // each query slows down a JVM that is starting
		}
		return ok
	})
}

// awaitAll waits until all servers serve, and returns the one that leads.
func (e *randomEnsemble) awaitAll() (leader *machine) {
	e.t.Helper()
	for _, m := range e.machines {
		e.await(m, "serves", func() bool {
			mode := m.Mode()
			if mode == "leader" || mode == "standalone" {
				leader = m
			}
			return mode != ""
		})
	}
	return cmp.Or(leader, e.machines[0])
}
