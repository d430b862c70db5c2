package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/internal/settings/reload"
)

// startedWith returns the reloader of a server that has started with these flags.
func startedWith(t *testing.T, f Flags, launch config.Launch) (*process, *reloader) {
	t.Helper()
	level := zerolog.GlobalLevel()
	t.Cleanup(func() { zerolog.SetGlobalLevel(level) })
	plan, err := Origin{Launch: launch}.Resolve(f)
	require.NoError(t, err)
	p := newProcess(plan)
	_, err = p.loadPolicyOnce(zerolog.Nop())
	require.NoError(t, err)
	return p, newReloader(p, zerolog.Nop())
}

func TestResultOfAReload(t *testing.T) {
	const (
		bob     = "sasl.users = {bob = 'secret-1'}\n"
		newBob  = "sasl.users = {bob = 'secret-2'}\n"
		two     = "sasl.users = {bob = 'secret-1', eve = 'secret-3'}\n"
		super   = "super_digest = 'super:secret-4'\n"
		x509    = "x509.enabled = true\n"
		rules   = "access_file = 'access.toml'\n"
		tick    = "tick_time = '1s'\n"
		oneRule = "['/a']\n"
	)
	for name, c := range map[string]struct {
		started, next, addedRule string
		outcome                  reload.Outcome
		applied, pending         string
	}{
		"no change":                    {bob, bob, "", reload.OK, "", ""},
		"a password":                   {bob, newBob, "", reload.OK, "sasl.users", ""},
		"a rule":                       {rules, rules, "['/b']", reload.OK, "access_file", ""},
		"the log level":                {"", "log.level = 'warn'", "", reload.OK, "log.level", ""},
		"a password and a tick":        {bob, newBob + tick, "", reload.OK, "sasl.users", "tick_time"},
		"SASL for the first time":      {"", super + bob, "", reload.OK, "", "super_digest sasl.users"},
		"x509 and a further user":      {bob, two + x509, "", reload.OK, "", "x509.enabled sasl.users"},
		"x509 and the first rules":     {"", rules + x509, "", reload.OK, "", "x509.enabled access_file"},
		"x509 and a password":          {bob, newBob + x509, "", reload.Failed, "", "x509.enabled sasl.users"},
		"x509 and one user less":       {two, bob + x509, "", reload.Failed, "", "x509.enabled sasl.users"},
		"x509 and a rule":              {rules, rules + x509, "['/b']", reload.Failed, "", "x509.enabled access_file"},
		"SASL on, and the super user":  {"super_digest = 'super:secret-5'", super + bob, "", reload.Failed, "", "super_digest sasl.users"},
		"the last user is removed":     {bob, "", "", reload.Failed, "", "sasl.users"},
		"the rules are removed":        {rules, "", "", reload.Failed, "", "access_file"},
		"a password without quotation": {bob, "sasl.users = {bob = secret-2}", "", reload.Failed, "", ""},
		"a mistake in a rule":          {rules, rules, "secret-6 = 1", reload.Failed, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			_, r := startedWith(t, writeSettings(t, dir, c.started, oneRule), config.Launch{})
			writeSettings(t, dir, c.next, oneRule+c.addedRule)
			for _, applied := range []string{c.applied, ""} { // a second reload has the same outcome, and applies nothing
				result := r.reload()
				require.Equal(t, c.outcome, result.Outcome, result.Reason)
				require.Equal(t, c.outcome == reload.Failed, result.Reason != "")
				require.Equal(t, applied, strings.Join(result.Applied, " "))
				require.Equal(t, c.pending, strings.Join(result.RestartPending, " "))
				state := r.unappliedState()
				require.Equal(t, c.outcome == reload.Failed, state.Failed())
				require.NotContains(t, fmt.Sprint(state, state.Observations()), "secret")
			}

			writeSettings(t, dir, c.started, oneRule)
			require.Equal(t, reload.OK, r.reload().Outcome)
			state := r.unappliedState()
			require.Empty(t, state.Observations())
		})
	}
}

func TestReloadComparesWithWhatIsInForce(t *testing.T) {
	dir := t.TempDir()
	p, r := startedWith(t, writeSettings(t, dir, "sasl.users = {a = 'one'}", ""), config.Launch{})
	reloadWith := func(settings string) reload.Result {
		writeSettings(t, dir, settings, "")
		return r.reload()
	}
	p.Config.ListenOnAll = true // as when the server learns its address
	require.Equal(t, []string{"tick_time"}, reloadWith("sasl.users = {a = 'two'}\ntick_time = '1s'").RestartPending)
	require.Equal(t, []string{"tick_time"}, reloadWith("typo").RestartPending)
	require.Equal(t, reload.OK, reloadWith("sasl.users = {a = 'two'}\nx509.enabled = true").Outcome)
	require.Equal(t, reload.Failed, reloadWith("sasl.users = {a = 'one'}\nx509.enabled = true").Outcome)
}

// The restart that such a change needs would fail.
func TestReloadFailsOnAnUnusableCertificate(t *testing.T) {
	dir := t.TempDir()
	_, r := startedWith(t, writeSettings(t, dir, "sasl.users = {a = 'one'}", ""), config.Launch{})
	writeSettings(t, dir, "sasl.users = {a = 'two'}\n[tls]\nunified = true\nclients = 'none'\ncertificate = 'access.toml'", "no certificate")
	result := r.reload()
	require.Equal(t, reload.Failed, result.Outcome)
	require.Contains(t, result.Reason, "TLS for clients")
	require.Equal(t, []string{"sasl.users"}, result.Applied)
	require.True(t, r.unappliedState().Mistake)
}

func TestReloadWarnsOfAnotherServersCertificate(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{
		{File: "server-1.pem", Name: "1", Hosts: []string{"127.0.0.1"}},
		{File: "server-2.pem", Name: "2", Hosts: []string{"127.0.0.2"}},
	}))
	table := filepath.Join(dir, "nodes.txt")
	require.NoError(t, os.WriteFile(table, []byte("1 127.0.0.1 3888 2888 2181\n2 127.0.0.2 3888 2888 2181\n"), 0o600))
	_, r := startedWith(t, Flags{ID: 1, Nodes: table, TLS: dir, Data: t.TempDir()}, config.Launch{})
	var log strings.Builder
	r.log = zerolog.New(&log)
	require.Empty(t, r.reload().Warnings)

	require.NoError(t, os.Rename(filepath.Join(dir, "server-2.pem"), filepath.Join(dir, "server-1.pem")))
	result := r.reload()
	require.Equal(t, reload.OK, result.Outcome)
	require.Len(t, result.Warnings, 1)
	require.Contains(t, result.Warnings[0], "TLS between servers")
	require.Contains(t, log.String(), "TLS between servers", "a plain SIGHUP has only the log")
}

func TestReloadOfAZooCfg(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	const module = "%s { org.apache.zookeeper.server.auth.DigestLoginModule required %s; };\n"
	learner := fmt.Sprintf(module, "QuorumLearner", `username="a" password="one"`)
	settings := "dataDir=" + filepath.ToSlash(dir) + "\nclientPort=2181\nserver.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\n" +
		"quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true\n"
	write("myid", "1")
	write("zoo.cfg", settings)
	write("jaas.conf", learner+fmt.Sprintf(module, "QuorumServer", `user_a="one" user_b="two"`))
	launch := config.Launch{Variables: map[string]string{"SERVER_JVMFLAGS": "-Djava.security.auth.login.config=jaas.conf"}}
	_, r := startedWith(t, Flags{ZooCfg: filepath.Join(dir, "zoo.cfg")}, launch)
	require.Equal(t, reload.Result{Outcome: reload.OK, Applied: []string{}, RestartPending: []string{}}, r.reload())

	write("zoo.cfg", settings+"dataLogDir=/logs\nserver.3=127.0.0.1:5:6\ntikTime=1\n")
	result := r.reload()
	require.Equal(t, reload.OK, result.Outcome)
	require.Equal(t, []string{"dataLogDir", "nodes"}, result.RestartPending)
	require.Contains(t, strings.Join(result.Warnings, "\n"), "tikTime")

	write("jaas.conf", learner+fmt.Sprintf(module, "QuorumServer", `user_a="one"`))
	require.Contains(t, r.reload().Reason, "keeps the old quorum.auth.*")
}

func TestSettingAmongUsersIsReportedUntilItIsMoved(t *testing.T) {
	const users, setting = "[sasl.users]\nbob = 'pw'\n", "join = 'secret-1'\n"
	dir := t.TempDir()
	p, r := startedWith(t, writeSettings(t, dir, users+setting, "['/a']"), config.Launch{})
	status := func() string {
		state := r.unappliedState()
		return fmt.Sprint(state, state.Observations())
	}
	require.ErrorContains(t, p.Warnings, "move join above")
	require.Contains(t, status(), "stands among the users")
	require.NotContains(t, status(), "join")

	writeSettings(t, dir, users, "['/a']")
	require.Equal(t, []string{"sasl.users"}, r.reload().Applied)
	require.NotContains(t, status(), "stands among the users")

	writeSettings(t, dir, users+"access_file = 'access.toml'", "['/a']")
	require.Contains(t, r.reload().Reason, "move access_file above")
}

func TestReloadWithShellFilesThatWereRun(t *testing.T) {
	const (
		first  = "SERVER_JVMFLAGS=-Dzookeeper.DigestAuthenticationProvider.superDigest=super:secret-1\n"
		second = "SERVER_JVMFLAGS=-Dzookeeper.DigestAuthenticationProvider.superDigest=super:secret-2\n"
		hidden = "SERVER_JVMFLAGS=-Dzookeeper.DigestAuthenticationProvider.superDigest=$(cat digest)\n"
		heap   = "JVMFLAGS=-Xmx2g\n"
	)
	for name, c := range map[string]struct {
		started, next string
		outcome       reload.Outcome
		pending       string
	}{
		"no change":                   {first, first, reload.OK, ""},
		"no change, and not parsable": {hidden, hidden, reload.OK, ""},
		"another option":              {first, first + heap, reload.OK, "java.env"},
		"the password":                {first, second, reload.Failed, "java.env"},
		"the password is removed":     {first, heap, reload.Failed, "java.env"},
		"not parsable":                {hidden, hidden + heap, reload.Failed, "java.env"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write := func(name, text string) {
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
			}
			write("zoo.cfg", "clientPort=2181\ndataDir="+dir+"/data\n")
			write("java.env", c.started)
			variable, value, _ := strings.Cut(strings.TrimSpace(first), "=")
			launch := config.Launch{Variables: map[string]string{"ZOOCFGDIR": dir, variable: value}, Sourced: true}
			_, r := startedWith(t, Flags{ZooCfg: filepath.Join(dir, "zoo.cfg")}, launch)

			write("java.env", c.next)
			result := r.reload()
			require.Equal(t, c.outcome, result.Outcome, result.Reason)
			require.Equal(t, []string{"java.env"}, result.NotRun)
			require.Equal(t, c.pending, strings.Join(result.RestartPending, " "))
			require.NotContains(t, result.Reason, "secret")
			state := r.unappliedState()
			require.Equal(t, c.outcome == reload.Failed, state.Failed())
			require.False(t, state.Mistake, "a restart cures it")

			write("java.env", c.started)
			require.Equal(t, reload.OK, r.reload().Outcome)
		})
	}
}
