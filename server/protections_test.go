package server

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/protection"
	"github.com/zabkeeper/zabkeeper/node"
)

// openGuarded opens the node of a standalone server as Serve would, and waits until it leads.
func openGuarded(t *testing.T, f Flags) (*node.Node, *reloader) {
	t.Helper()
	level := zerolog.GlobalLevel()
	t.Cleanup(func() { zerolog.SetGlobalLevel(level) })
	f.ClientAddress = "127.0.0.1:0"
	plan, err := new(joiner).resolveJoiningIfNeeded(t.Context(), f, Origin{})
	require.NoError(t, err)
	p := newProcess(plan)
	p.guard = p.newProtectionGuard(zerolog.Nop())
	o, err := p.loadNodeOptions(zerolog.Nop())
	require.NoError(t, err)
	n, err := node.Open(o)
	require.NoError(t, err)
	require.Eventually(t, n.IsLeader, time.Minute, time.Millisecond)
	return n, newReloader(p, zerolog.Nop())
}

func TestWhatSettingsSayOfProtections(t *testing.T) {
	const logins, rules = protection.Logins, protection.Rules
	type settings = protection.Settings
	t.Chdir(t.TempDir())
	writeFiles(t, ".", map[string]string{"rules.toml": "['/a']", "trial.toml": "['/a']\ntrial = true", "off.toml": "enforce_auth = []"})
	found := func(c *config.Config) settings {
		r, err := c.AccessRules()
		require.NoError(t, err)
		return protectionsOf(c, r)
	}
	for text, want := range map[string]settings{
		"":                    {},
		string(config.Sample): {},
		"enforce_auth = ['x509']\nx509.enabled = true": {Enforced: logins},
		"enforce_auth = []":                            {Waived: logins},
		"include = 'off.toml'":                         {Waived: logins},
		"access_file = 'rules.toml'":                   {Enforced: rules},
		"access_file = 'trial.toml'":                   {Waived: rules},
		"access_file = ''":                             {Waived: rules},
	} {
		writeFiles(t, ".", map[string]string{"server.toml": text})
		c, err := config.Load("server.toml")
		require.NoError(t, err)
		require.Equal(t, want, found(c), "%.60s", text)
	}
	for text, want := range map[string]settings{
		"":                            {},
		"enforce.auth.schemes=digest": {},
		"enforce.auth.enabled=ture":   {},
		"enforce.auth.enabled=true\nenforce.auth.schemes=digest": {Enforced: logins},
		"enforce.auth.enabled=false":                             {Waived: logins},
		"sessionRequireClientSASLAuth=false":                     {Waived: logins},
		"accessFile=rules.toml":                                  {Enforced: rules},
		"accessFile=":                                            {Waived: rules},
	} {
		require.Equal(t, want, found(resolveZooCfg(t, "dataDir=data\n"+text+"\n").Config), text)
	}
}

func TestCheckAndReloadNameTheOmission(t *testing.T) {
	const users = "sasl.users.a = 'long password'\n"
	dir := t.TempDir()
	f := writeSettings(t, dir, users+"enforce_auth = ['sasl']", "['/a']")
	f.Data, f.ClientAddress = filepath.Join(dir, "data"), "127.0.0.1:0"
	check := func(f Flags) error {
		_, _, _, err := Check(t.Context(), f, CheckOptions{})
		return err
	}
	n, r := openGuarded(t, f)
	writeSettings(t, dir, users+"enforce_auth = ['sasl']\naccess_file = 'access.toml'", "['/a']")
	require.Empty(t, r.reload().Reason)
	require.NoError(t, check(f))

	writeSettings(t, dir, users+"access_file = 'access.toml'", "['/a']")
	require.Contains(t, r.reload().Reason, "write 'enforce_auth = []'")
	require.True(t, r.unappliedState().Mistake, "so that no tool restarts it")
	require.ErrorContains(t, r.plan.checkFilesAllowRestart(), "enforce_auth")
	require.Eventually(t, n.ServesReadWrite, time.Minute, time.Millisecond, "it still requires logins")
	require.NoError(t, n.Close())

	writeSettings(t, dir, users, "['/a']")
	require.ErrorContains(t, check(f), `write 'enforce_auth = []' and 'access_file = ""'`, "only a reload has added the rules")
	require.ErrorContains(t, check(Flags{Data: f.Data, ClientAddress: f.ClientAddress}), "--config")
	writeFiles(t, dir, map[string]string{"zoo.cfg": "clientPort=2181\ndataDir=" + filepath.ToSlash(f.Data)})
	require.ErrorContains(t, check(Flags{ZooCfg: filepath.Join(dir, "zoo.cfg")}), "write 'enforce.auth.enabled=false' and 'accessFile='")

	n, r = openGuarded(t, f)
	require.False(t, n.ServesReadWrite())
	require.NotEmpty(t, r.reload().Reason)
	require.False(t, r.unappliedState().Mistake, "it may stop to be corrected")
	require.NoError(t, r.plan.checkFilesAllowRestart())
	writeSettings(t, dir, users+"enforce_auth = ['sasl']\naccess_file = ''", "['/a']")
	r.reload()
	require.Contains(t, r.plan.guard.Refusal(), "omit the required logins that", "only a restart can require them")
	writeSettings(t, dir, users+"enforce_auth = []", "['/a']")
	r.reload()
	require.Eventually(t, n.ServesReadWrite, time.Minute, time.Millisecond)
	require.NoError(t, n.Close())
	writeSettings(t, dir, "", "['/a']")
	require.NoError(t, check(f))
}

func TestOpenSettingsStopAServerWithData(t *testing.T) {
	dir := makeHostCertificates(t)
	f := Flags{Settings: filepath.Join(dir, "server.toml"), Data: filepath.Join(dir, "data")}
	writeFiles(t, dir, map[string]string{"server.toml": ""})
	n, _ := openGuarded(t, f)
	require.NoError(t, n.Close())

	for text, mistake := range map[string]string{
		"enforce_auth = ['digest']":                             "digest",
		"enforce_auth = ['ip', 'sasl']\nsasl.users.a = 'b'":     "ip",
		"[tls]\nrequired = true\ncertificate = 'here.pem'":      "tls.trusted",
		"[sasl.users]\napp = 'pw'\naccess_file = 'access.toml'": "move access_file above",
	} {
		writeFiles(t, dir, map[string]string{"server.toml": text})
		_, err := new(joiner).resolveJoiningIfNeeded(t.Context(), f, Origin{})
		require.ErrorContains(t, err, mistake)
		_, _, _, err = Check(t.Context(), f, CheckOptions{TextOnly: true})
		require.ErrorContains(t, err, mistake)
	}
}
