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

// TestPackageChecksBeforeItRestarts upgrades a service that has its flags in a variable, and a file that only its user may read.
func TestPackageChecksBeforeItRestarts(t *testing.T) {
	t.Parallel()
	s := newService(t, "check")
	processes.Must(t, "cp", releases.Package(t, releases.Last(t)), filepath.Join(s.root, "opt/old.deb"))
	s.run(`
dpkg --force-unsafe-io --install /opt/old.deb
echo 1 127.0.0.1 7101 7201 2181 >/etc/zabkeeper/nodes.txt
zabkeeper cert --nodes /etc/zabkeeper/nodes.txt --dir '/etc/zabkeeper/my tls'
chown -R zabkeeper '/etc/zabkeeper/my tls'
mkdir /etc/systemd/system/zabkeeper.service.d
cat >/etc/systemd/system/zabkeeper.service.d/flags.conf <<'END'
[Service]
Environment="TLS=/etc/zabkeeper/my tls"
WorkingDirectory=/etc/zabkeeper
ExecStart=
ExecStart=/usr/bin/zabkeeper serve --config server.toml --tls ${TLS} --log-level warn --admin localhost:8080
END
systemctl daemon-reload
`)
	const table = "nodes = 'nodes.txt'\nid = 1\ndata = '/var/lib/zabkeeper'"
	s.configure(table)
	s.run("systemctl start zabkeeper; zabkeeper create /app")
	s.configure(table, "enforce_auth = ['digest']") // only a warning for a server of the last release that has data
	process := s.mainProcess("zabkeeper")
	holdsBack := func() string {
		t.Helper()
		said := s.run("dpkg --install /opt/zabkeeper.deb 2>&1")
		require.Contains(t, said, "zabkeeper.service was not restarted, and still runs the old program")
		require.Equal(t, process, s.mainProcess("zabkeeper"))
		return said
	}

	require.Contains(t, holdsBack(), "keeps no one out")

	s.configure(table)
	s.run("chgrp root /etc/zabkeeper/nodes.txt; chmod 640 /etc/zabkeeper/nodes.txt")
	require.Contains(t, holdsBack(), "permission denied")

	s.run("chmod 644 /etc/zabkeeper/nodes.txt")
	s.upgrade()
	s.run("zabkeeper create /app/more")
}
