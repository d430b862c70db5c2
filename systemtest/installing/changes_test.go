package installing

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// lastWithoutResults is the last release whose reloads have no result.
const lastWithoutResults = "0.13.0"

// service is the packaged service on a machine of its own.
type service struct{ *machine }

func newService(t *testing.T, name string) service {
	t.Helper()
	processes.NeedProgram(t, "systemd-nspawn")
	packaged := packageOf(t, buildPackages(t), "deb")
	m := newMachine(t, name, []string{"/"}, nil, "--private-network", "--", "--unit=basic.target")
	processes.Must(t, "cp", packaged, filepath.Join(m.root, "opt/zabkeeper.deb"))
	m.run(`
ln -sf /bin/true /usr/bin/mandb # dpkg would index all manual pages of this machine
dpkg --force-unsafe-io --install /opt/zabkeeper.deb
`)
	return service{m}
}

func (s service) configure(lines ...string) {
	s.Helper()
	require.NoError(s, os.WriteFile(filepath.Join(s.root, "etc/zabkeeper/server.toml"), []byte(strings.Join(lines, "\n")), 0o640))
}

// reloads runs a command that reloads the service, and waits until the journal has these patterns among its later lines.
func (s service) reloads(command string, patterns ...string) {
	s.Helper()
	s.run("journalctl --sync; rm -f /run/cursor; journalctl --lines 1 --cursor-file /run/cursor")
	s.run(command)
	for _, pattern := range patterns {
		s.await(`journalctl --after-cursor "$(cat /run/cursor)" | grep '` + pattern + `'`)
	}
}

func (s service) logsIn(login string) bool {
	s.Helper()
	return strings.Contains(s.run("zabkeeper cli --auth sasl:"+login+" whoami || true"), "sasl: ")
}

func TestReloadHasAResult(t *testing.T) {
	t.Parallel()
	const (
		works    = "systemctl reload zabkeeper"
		fails    = "if systemctl reload zabkeeper; then exit 1; fi"
		common   = "enforce_auth = ['sasl']\nhttp_address = '127.0.0.1:7000'"
		status   = "zabkeeper status -o json"
		mayStop  = "zabkeeper status --may-stop 1 -o json || true" // the only server may never stop
		metrics  = "curl -sS 127.0.0.1:7000/metrics"
		reloaded = "settings reloaded"
	)
	bob := func(password string) string { return "sasl.users = {bob = '" + password + "'}" }
	earlier := releases.Program(t, lastWithoutResults)
	s := newService(t, "reload")
	s.configure(common, bob("first"))
	s.run("systemctl start zabkeeper")
	process := s.mainProcess("zabkeeper")

	t.Log("a good change")
	s.configure(common, bob("second"))
	s.reloads(works, "applied sasl.users")
	require.True(t, s.logsIn("bob:second"))
	require.False(t, s.logsIn("bob:first"))
	require.Contains(t, s.run(status), `"reload_failed":false,"restart_pending":[]`)

	t.Log("a typo")
	s.configure(common, bob("third"), "tik_time = '1s'")
	s.reloads(fails, "the reload has failed", `server.toml:4: "tik_time": unknown key`)
	require.True(t, s.logsIn("bob:second"))
	require.Contains(t, s.run(status), `"reload_failed":true`)
	require.NotContains(t, s.run(status), "tik_time")
	require.Contains(t, s.run(metrics), "\nreload_failed 1\n")
	require.Contains(t, s.run(mayStop), "may not come back")
	s.run("zabkeeper status --local; curl -sSf 127.0.0.1:7000/readyz")

	t.Log("a setting that needs a restart")
	s.configure(common, bob("third"), "tick_time = '1s'")
	s.reloads(works, "restart the server to apply tick_time")
	require.True(t, s.logsIn("bob:third"))
	require.Contains(t, s.run(status), `"reload_failed":false,"restart_pending":["tick_time"]`)
	require.Contains(t, s.run(metrics), "\nrestart_pending 1\n")

	t.Log("a setting that holds back a password")
	s.configure(common, bob("fourth"), "x509.enabled = true")
	s.reloads(fails, "keeps the old sasl.users")
	require.NotContains(t, s.run(mayStop), "may not come back")
	require.Equal(t, process, s.mainProcess("zabkeeper"))
	s.run("systemctl restart zabkeeper")
	require.Contains(t, s.run(status), `"reload_failed":false,"restart_pending":[]`)

	t.Log("an earlier program, as after a rollback")
	processes.Must(t, "cp", earlier, filepath.Join(s.root, "opt/earlier"))
	s.run("mv /usr/bin/zabkeeper /opt/todays; cp /opt/earlier /usr/bin/zabkeeper")
	s.reloads(works, "the result is unknown", reloaded)

	t.Log("an earlier server, as during an upgrade")
	s.run("systemctl restart zabkeeper; mv /opt/todays /usr/bin/zabkeeper")
	s.configure(common, bob("fifth"), "x509.enabled = true")
	s.reloads(works, "the result is unknown", reloaded)
	require.True(t, s.logsIn("bob:fifth"))
	require.NotContains(t, s.run(status), "reload_failed")

	t.Log("a server that waits to join, because it has no token")
	s.run(`
systemctl stop zabkeeper
rm -r /var/lib/zabkeeper
echo 1 127.0.0.1 7101 7201 2191 >/opt/nodes.txt
systemd-run --service-type notify zabkeeper serve --id 1 --nodes /opt/nodes.txt --data /opt/cluster
`)
	const join = "join = '127.0.0.1:2191'"
	s.configure(join, bob("first"))
	s.run("systemctl start zabkeeper")
	s.await("journalctl --unit zabkeeper | grep token")
	s.configure(join, bob("second"))
	s.reloads(works, "applied sasl.users")
	require.Contains(t, s.run("zabkeeper reload -o json "+s.mainProcess("zabkeeper")), `"result":"ok","applied":[],"restart_pending":[]`)
	s.configure(join, "typo")
	s.reloads(fails, "the reload has failed")
}

func TestPackageRespectsThePolicy(t *testing.T) {
	t.Parallel()
	s := newService(t, "policy")
	s.run("systemctl start zabkeeper")
	setPolicy := func(status string) {
		s.run(`printf '#!/bin/sh\nexit ` + status + `\n' | install /dev/stdin /usr/sbin/policy-rc.d`)
	}
	s.upgrade()
	setPolicy("0")
	s.upgrade()

	setPolicy("101")
	process := s.mainProcess("zabkeeper")
	require.Contains(t, s.run("dpkg --install /opt/zabkeeper.deb 2>&1"), "zabkeeper.service still runs the old program")
	require.Contains(t, s.run("dpkg --remove zabkeeper 2>&1"), "zabkeeper.service still runs the removed program")
	require.Equal(t, process, s.mainProcess("zabkeeper"))
}

// TestEarlierScriptChangesPasswords runs a release's passwords.sh against today's package. That script stops if a reload fails, and
// restarts the servers only afterwards, which switches SASL on.
func TestEarlierScriptChangesPasswords(t *testing.T) {
	t.Parallel()
	needMachines(t)
	pages := releases.Files(t, lastWithoutResults, manualPage)
	procedures := map[string]string{}
	for _, page := range pages {
		for _, match := range procedure.FindAllStringSubmatch(page, -1) {
			procedures[match[1]] = match[2]
		}
	}
	require.Contains(t, procedures["passwords"], "$ sh passwords.sh")
	r := readerOf(t, lastWithoutResults, "passwords", pages[firstCluster])
	r.read(section(t, pages[firstCluster], "Install it"))
	r.read(blocks(procedures["scripts"]))
	r.read(blocks(procedures["passwords"]))
}
