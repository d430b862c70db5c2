package installing

import (
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/disks"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// troubleshootingCases has a test for each entry of troubleshooting.md, in its order.
var troubleshootingCases = []struct {
	heading   string
	procedure string // has the commands, if they are on another page
	test      func(*entry)
	changes   siteChanges
}{
	{heading: "Alerts"}, // these four only lead to other entries
	{heading: "Symptoms"},
	{heading: "Error messages"},
	{heading: "ConnectionLoss: a client cannot connect"},
	{heading: "Too many connections", test: connectionsOfOneAddress, changes: siteChanges{settings: "max_client_connections = 10"}},
	{heading: "A command is not in the whitelist", test: wordNotAllowed},
	{heading: "NoAuth: you are locked out of a znode", test: lockedOut},
	{heading: "May I stop this server?", procedure: "may stop", test: mayStop},
	{heading: "One more failure would stop writes", test: noSpare},
	{heading: "A server is down", test: serverDown},
	{heading: "There is no leader", test: noLeader},
	{heading: "A server does not serve clients", test: cutOff},
	{heading: "The cluster lacks committed writes"}, // it has no commands
	{heading: "The members differ from the list", test: membersDiffer},
	{heading: "The trees differ"}, // it has no commands, and needs a faulty server
	{heading: "The access rules differ", test: rulesDiffer},
	{heading: "A change of the settings has no effect", test: failedReload},
	{heading: "A clock is wrong"}, // it has no commands, and the servers share this machine's clock
	{heading: "A replaced server still runs", test: replacedRuns},
	{heading: "A disk is stuck", test: stuckDisk},
	{heading: "A disk is full", test: fullDisks},
	{heading: "Memory runs out", test: leak, changes: siteChanges{settings: "tree_bytes_max = 2000000"}},
	{heading: "A znode is too large", test: largeZnode},
	{heading: "Requests are slow", test: slowRequests},
	{heading: "A session has expired", test: expiredSession},
	{heading: "A lock does not become free", test: heldLock, changes: siteChanges{replace: withoutCertificateLogins}},
	{heading: "A znode was deleted or changed", test: deletedZnode},
	{heading: "The leader keeps changing", test: elections},
	{heading: "A server freezes", test: pauses},
	{heading: "File descriptors run out", test: manyConnections, changes: siteChanges{
		settings: "max_client_connections = 0", replace: strings.NewReplacer("LimitNOFILE=100000", "LimitNOFILE=200")}},
	{heading: "Backups are old", test: oldBackups},
	{heading: "A certificate expires", test: expiringCertificate},
	{heading: "A command fails with a TLS error", test: requiredTLS},
}

// withoutCertificateLogins leaves clients without an identity, like the one in the page's example.
var withoutCertificateLogins = strings.NewReplacer("enabled = true\nsuper_user = \"CN=admin\"", "enabled = false")

// exampleSession stands for a session on the page.
const exampleSession = "0x100000004"

func connectionsOfOneAddress(e *entry) {
	for range 11 {
		e.workstation.background("exec zabkeeper watch --server 10.0.0.1:2181 /")
	}
	e.follow(e.servers[1])
}

func wordNotAllowed(e *entry) {
	const ask = "zabkeeper word --cert tls/client.pem --server 10.0.0.1:2181 ruok"
	e.find(e.workstation, ask, "(four_letter_words)")
	e.follow(e.servers[1])
	e.find(e.workstation, ask, "(imok)")
}

func lockedOut(e *entry) {
	e.workstation.run("zabkeeper create /app hidden auth::cdrwa")
	e.find(e.servers[1], "zabkeeper get /app", "(permission denied)")
	e.follow(e.servers[1])
	e.find(e.servers[1], "journalctl -u zabkeeper", "(settings reloaded)")
	e.follow(e.servers[1])
	e.find(e.servers[2], "zabkeeper get /app", "(hidden)")
}

func mayStop(e *entry) {
	toolsCauseNoWarning(e)
	e.follow(e.servers[2])
	e.follow(e.servers[2])
	e.awaitHealthy()
	e.servers[3].run("systemctl stop zabkeeper")
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.NoSpare, 0}, diagnosis.ServerDown)
	e.follow(e.servers[2])
}

// traceOneWrite fails unless the trace shows a write within a minute.
const traceOneWrite = `zabkeeper trace >trace.txt 2>&1 & tracer=$!
for i in $(seq 120); do zabkeeper set /app traced; grep -q 'proposal *setData /app' trace.txt && break; sleep 0.5; done
kill $tracer; wait $tracer; cat trace.txt; grep -q 'tracing servers 1, 2, 3' trace.txt && grep -q 'proposal *setData /app' trace.txt`

// toolsCauseNoWarning uses a healthy cluster in all ordinary ways. Only a pause, which shows that this machine is overloaded, excuses a warning.
func toolsCauseNoWarning(e *entry) {
	before := map[*host]int{}
	for _, h := range e.servers {
		before[h] = len(h.log())
	}
	e.awaitHealthy()
	e.workstation.run("zabkeeper create /app; zabkeeper word srvr; zabkeeper status --nodes nodes.txt --may-stop 1; zabkeeper node list")
	e.servers[1].run("zabkeeper top --once; zabkeeper word mntr; zabkeeper status --local; zabkeeper get /app; curl -sS localhost:7000/metrics")
	for _, h := range []*host{e.workstation, e.servers[1]} {
		h.run(traceOneWrite)
	}
	logged := ""
	for h, length := range before {
		logged += h.log()[length:]
	}
	warned := strings.Contains(logged, `"level":"warn"`) || strings.Contains(logged, `"level":"error"`)
	if warned && !strings.Contains(logged, `"code":"pauses"`) {
		e.Errorf("healthy servers have logged:\n%s", logged)
	}
}

func noSpare(e *entry) {
	e.servers[3].run("systemctl stop zabkeeper")
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.NoSpare, 0}, diagnosis.ServerDown)
	e.follow(e.servers[1])
	e.servers[3].run("systemctl start zabkeeper")
	e.awaitHealthy()
}

func serverDown(e *entry) {
	e.servers[1].signalServer("KILL")
	e.awaitDiagnosis(e.servers[2], cause{diagnosis.ServerDown, 1}, diagnosis.NoSpare)
	if out := e.follow(e.servers[1]); !strings.Contains(out, " leads epoch ") {
		e.Errorf("on the machine of the server that is down, status does not find the others:\n%s", out)
	}
	e.awaitHealthy()

	e.servers[2].signalServer("STOP")
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.NoAnswer, 2}, diagnosis.NoSpare)
	e.follow(e.servers[1])
	e.servers[2].signalServer("CONT")
	e.awaitHealthy()
}

func noLeader(e *entry) {
	e.servers[2].signalServer("KILL")
	e.servers[3].signalServer("KILL")
	e.follow(e.servers[1])
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.NoLeader, 0}, diagnosis.ServerDown, diagnosis.NoService)
	e.awaitLogged(e.servers[1], diagnosis.NoService)
	e.follow(e.servers[2])
	e.workstation.run("zabkeeper create /works")
}

// firewall drops what servers send to each other.
const firewall = `table inet firewall { chain input { type filter hook input priority 0;
	tcp dport { 7101, 7201 } drop; tcp sport { 7101, 7201 } drop; }; }
`

func cutOff(e *entry) {
	e.servers[2].write(home+"/firewall", firewall)
	e.servers[2].run("nft -f firewall")
	e.follow(e.servers[1])
	e.awaitDiagnosis(e.servers[2], cause{diagnosis.NoService, 2}, diagnosis.NoSpare)
	e.awaitLogged(e.servers[2], diagnosis.NoService)
	e.servers[2].run("nft delete table inet firewall")
	e.awaitHealthy()
}

func membersDiffer(e *entry) {
	h := e.servers[1]
	table := h.read("/etc/zabkeeper/nodes.txt")
	h.write("/etc/zabkeeper/nodes.txt", table+"4 10.0.0.4 7101 7201 2181\n")
	h.run("systemctl restart zabkeeper")
	e.awaitDiagnosis(e.servers[2], cause{diagnosis.MembersDiffer, 1})
	e.follow(h)
	h.write("/etc/zabkeeper/nodes.txt", table)
	e.follow(h)
	e.awaitHealthy()
}

func rulesDiffer(e *entry) {
	addRules := func(h *host) {
		const settings = "/etc/zabkeeper/server.toml"
		h.write("/etc/zabkeeper/access.toml", "['/teams']\n")
		h.write(settings, "access_file = 'access.toml'\n"+h.read(settings))
	}
	for _, n := range []int{1, 3} {
		addRules(e.servers[n])
		e.servers[n].signalServer("HUP")
	}
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.RulesDiffer, 2})
	e.follow(e.servers[1])
	addRules(e.servers[2])
	e.follow(e.servers[2])
	e.awaitHealthy()
}

func failedReload(e *entry) {
	const file = "/etc/zabkeeper/server.toml"
	h := e.servers[2]
	settings := h.read(file)
	h.write(file, "max_connection = 5000\n"+settings)
	h.signalServer("HUP")
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.ReloadFailed, 2})
	e.follow(e.servers[1])
	h.write(file, "max_connections = 5000\n"+settings)
	e.follow(h)
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.RestartPending, 2})
	e.follow(h)
	e.awaitHealthy()
}

func replacedRuns(e *entry) {
	lost := e.servers[3]
	lost.signalServer("KILL")
	e.workstation.run("sed -i '/^3 /s/10.0.0.3/10.0.0.4/' nodes.txt; zabkeeper cert --nodes nodes.txt --dir tls")
	e.servers[3] = e.setUpServer(e.T, 3, e.spare)
	for _, h := range e.servers {
		h.write("/etc/zabkeeper/nodes.txt", e.workstation.read(home+"/nodes.txt"))
	}
	e.servers[3].run("systemctl start zabkeeper")
	e.find(e.workstation, "zabkeeper node replace --server 10.0.0.1:2181 10.0.0.4:2181", "(has taken its place)")

	lost.run("systemctl start zabkeeper")
	e.find(e.servers[1], "zabkeeper status", `(?s)(replaced_runs.*the former server 3 still runs.*10\.0\.0\.3)`)
	if out, err := e.workstation.try("zabkeeper ls --timeout 2s --server 10.0.0.3:2181 /"); err == nil {
		e.Errorf("the replaced server serves clients:\n%s", out)
	}
}

// keepSetting writes from the reader's machine until the test ends. A disk is only judged while there are writes.
func keepSetting(e *entry) {
	e.workstation.run("zabkeeper create /app")
	e.workstation.background("while sleep 0.1; do echo set /app x; done | zabkeeper cli")
}

func stuckDisk(e *entry) {
	keepSetting(e)
	resume := disks.HangSyncs(e, e.servers[2].serverPID())
	e.follow(e.servers[1])
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.DiskStuck, 2}, diagnosis.NoSpare, diagnosis.NoService)
	e.awaitLogged(e.servers[2], diagnosis.DiskStuck)
	resume()
	e.awaitHealthy()
}

// fullDisks fills two disks until all writes wait, which must not look like stuck disks.
func fullDisks(e *entry) {
	for _, n := range []int{2, 3} {
		e.servers[n].run("mount -o remount,size=20m /var/lib; cat /dev/zero >/var/lib/other || true")
	}
	e.workstation.run("head -c 300000 /dev/urandom >value; zabkeeper create /app")
	e.workstation.background("while sleep 0.1; do zabkeeper set /app --file value || true; done")
	effects := []diagnosis.Code{diagnosis.DiskFull, diagnosis.WritesWait, diagnosis.NoSpare, diagnosis.NoService, diagnosis.NoLeader,
		diagnosis.DiskLimit, diagnosis.DiskLimitNear, diagnosis.SnapshotsFail}
	e.find(e.servers[1], "zabkeeper status", "(the disk is full, and writes have waited)")
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.DiskFull, 2}, effects...)
	e.follow(e.servers[2])
	e.awaitLogged(e.servers[2], diagnosis.DiskFull)
	for _, n := range []int{2, 3} {
		e.servers[n].run("rm /var/lib/other; mount -o remount,size=400m /var/lib")
	}
	e.awaitHealthy()
}

// sessionOf returns the session that owns the only child of a znode, and that child.
func sessionOf(e *entry, parent string) (session, child string) {
	child = e.find(e.servers[1], "zabkeeper ls "+parent, `([\w.-]+\d{10})`)
	return e.find(e.servers[1], "zabkeeper top owner "+parent+"/"+child, `session (0x[0-9a-f]+)`), child
}

func leak(e *entry) {
	e.workstation.background("zabkeeper lock /locks/job -- sleep 600")
	session, _ := sessionOf(e, "/locks/job")
	e.workstation.background("sleep 600 | zabkeeper cli")
	e.workstation.run(`zabkeeper create -p /app/jobs
		for i in $(seq 120); do echo create /app/jobs/$i $(printf %020000d 0); done | zabkeeper cli 10.0.0.1:2181 || true`)
	e.awaitDiagnosis(e.servers[2], cause{diagnosis.MemoryFull, 1}, diagnosis.MemoryLow, diagnosis.MemoryFull)
	e.awaitLogged(e.servers[1], diagnosis.MemoryFull)
	if metrics := e.workstation.run("curl -sS 10.0.0.1:7000/metrics"); strings.Contains(metrics, "jobs") ||
		strings.Contains(metrics, "10.0.0.7") ||
		!strings.Contains(metrics, `trouble{code="memory_full"`) {
		e.Errorf("the metrics must name the trouble, but no deep path and no client:\n%s", metrics)
	}
	e.follow(e.servers[1])
	e.substitutions = []string{exampleSession, session}
	e.follow(e.servers[1])
	e.awaitHealthy()
}

func largeZnode(e *entry) {
	e.workstation.run("head -c 900000 /dev/zero >value; zabkeeper create --server 10.0.0.1:2181 /large --file value")
	e.awaitDiagnosis(e.servers[2], cause{diagnosis.LargeZnode, 1})
	e.find(e.servers[2], "zabkeeper status", "(a request for /large had)")
	e.awaitLogged(e.servers[1], diagnosis.LargeZnode)
}

func slowRequests(e *entry) {
	keepSetting(e)
	disks.SlowSyncs(e, e.servers[2].serverPID(), 300*time.Millisecond)
	e.follow(e.servers[1])
	e.follow(e.servers[1])
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.SlowDisk, 2})
}

func expiredSession(e *entry) {
	holder := e.workstation.background("exec zabkeeper lock --session-timeout 4s /locks/job -- sleep 600")
	session, _ := sessionOf(e, "/locks/job")
	e.workstation.run("kill -KILL " + holder)
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.SessionsExpired, 0})
	e.substitutions = []string{exampleSession, session}
	var leader *host
	processes.Eventually(e, "a server has logged the expiry", func() bool {
		for _, h := range e.servers {
			if strings.Contains(h.log(), "session expired") {
				leader = h
			}
		}
		return leader != nil
	})
	if out := e.follow(leader); !strings.Contains(out, session) {
		e.Errorf("the log does not name session %s:\n%s", session, out)
	}
	e.follow(e.servers[1])
}

func heldLock(e *entry) {
	e.workstation.background("zabkeeper lock --name nightly-job /locks/job -- sleep 600")
	session, _ := sessionOf(e, "/locks/job")
	e.awaitHealthy()
	if out := e.follow(e.servers[1]); !strings.Contains(out, "nightly-job") {
		e.Errorf("the list does not name the holder:\n%s", out)
	}
	e.substitutions = []string{exampleSession, session}
	if out := e.follow(e.servers[1]); !strings.Contains(out, session) {
		e.Errorf("the long list does not name the holder's session:\n%s", out)
	}
	e.follow(e.servers[1])
	e.servers[1].run("zabkeeper lock --timeout 30s /locks/job -- true")
}

func deletedZnode(e *entry) {
	e.workstation.run("zabkeeper create -p /app/config; zabkeeper delete /app/config")
	e.awaitHealthy()
	e.follow(e.servers[2])
}

func elections(e *entry) {
	h := e.servers[1]
	for range 4 {
		e.find(h, "zabkeeper cli start", "(leads epoch)")
	}
	e.follow(h)
	e.awaitDiagnosis(h, cause{diagnosis.LeaderChanges, 1})
}

func pauses(e *entry) {
	h := e.servers[2]
	for n := 1; n <= 4; n++ {
		h.run("server=$(cat /run/zabkeeper.pid); kill -STOP $server; sleep 0.5; kill -CONT $server")
		processes.Eventually(e, "the server has noticed its pause", func() bool { return strings.Count(h.log(), `"code":"pauses"`) >= n })
	}
	e.follow(e.servers[1])
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.Pauses, 2})
	e.awaitLogged(h, diagnosis.Pauses)
}

func manyConnections(e *entry) {
	e.workstation.background("zabkeeper bench --workload get --nodes 1 --connections 88 --rate 10 --duration 10m 10.0.0.1:2181")
	e.awaitDiagnosis(e.servers[2], cause{diagnosis.FilesLow, 1})
	e.follow(e.servers[1])
	e.awaitHealthy()
}

func oldBackups(e *entry) {
	h := e.servers[1]
	h.run("systemctl start zabkeeper-backup")
	e.find(h, "zabkeeper backup verify /backups", "(OK)")
	h.run("systemctl stop zabkeeper-backup")
	e.awaitHealthy()
	e.substitutions = []string{"2h", "1ms"}
	before := h.run("zabkeeper backup list /backups")
	e.workstation.run("zabkeeper create /new")
	e.follow(h)
	processes.Eventually(e, "there is a new backup", func() bool {
		now, err := h.try("zabkeeper backup list /backups")
		return err == nil && strings.Count(now, "\n") > strings.Count(before, "\n")+1
	})
}

func expiringCertificate(e *entry) {
	renew := func() { e.servers[2].write("/etc/zabkeeper/server.pem", e.workstation.read(home+"/tls/server-2.pem")) }
	request := certificates.Request{File: "server-2.pem", Name: "server-2", Hosts: []string{"10.0.0.2"}}
	require.NoError(e, certificates.Make(e.workstation.root+home+"/tls", 10*time.Minute, []certificates.Request{request}))
	renew()
	e.awaitDiagnosis(e.servers[1], cause{diagnosis.CertificateExpires, 2})
	e.follow(e.servers[1])
	e.follow(e.workstation)
	renew()
	e.awaitHealthy()
}

// requiredTLS starts after a healthy verdict, so the web page and the commands on a server's machine already use TLS without
// any flags.
func requiredTLS(e *entry) {
	e.servers[1].run("zabkeeper top --once; zabkeeper word srvr; zabkeeper status --local; zabkeeper status --may-stop 2; zabkeeper ls /")
	e.find(e.workstation, "timeout 20 zabkeeper balance --nodes nodes.txt --listen 10.0.0.7:2181", "(the servers require TLS)")
	e.workstation.env = nil
	e.follow(e.workstation)
	e.follow(e.workstation)
	for flags, evidence := range map[string]string{"--ca tls/ca.pem": "requires a certificate", "--tls": "unknown authority"} {
		e.find(e.workstation, fmt.Sprintf("zabkeeper status %s 10.0.0.1:2181", flags), "(?s)(tls_failed.*"+evidence+")")
	}
}
