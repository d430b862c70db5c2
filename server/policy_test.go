package server

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	settingsWithRules = "access_file = 'access.toml'\n[sasl.users]\na = 'one'\n"
	rulesForA         = "['/a']\nwrite = ['sasl:a']\n"
)

// writeSettings writes the settings and the access rules, and returns the flags for them.
func writeSettings(t *testing.T, dir, settings, rules string) Flags {
	t.Helper()
	for name, text := range map[string]string{"server.toml": settings, "access.toml": rules} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return Flags{Settings: filepath.Join(dir, "server.toml"), Data: filepath.Join(dir, "data")}
}

func TestReloadAppliesAllOrNothing(t *testing.T) {
	level := zerolog.GlobalLevel()
	t.Cleanup(func() { zerolog.SetGlobalLevel(level) })
	newUser := settingsWithRules + "b = 'two'\n"
	for _, c := range []struct {
		name, settings, rules string
		applied               bool
		logged                string
	}{
		{"a new user", newUser, rulesForA, true, "settings reloaded"},
		{"a new rule", settingsWithRules, rulesForA + "['/b']", true, `"rules":2`},
		{"a new super user", "super_digest = 'super:x'\n" + settingsWithRules, rulesForA, true, "settings reloaded"},
		{"an old password of no user", newUser + "[sasl.old_passwords]\nc = 'x'", rulesForA, true, "an old password is ignored"},
		{"a rule for no user", settingsWithRules, rulesForA + "read = ['sasl:typo']", true, "there is no SASL user"},
		{"a mistake in the rules", newUser, rulesForA + "wirte = []", false, "access.toml:3"},
		{"a mistake in the users", settingsWithRules + "b = 2", rulesForA + "['/b']", false, "server.toml:4"},
		{"no rules", "[sasl.users]\nb = 'two'\n", rulesForA, false, "no longer name a file of access rules"},
		{"no SASL", "access_file = 'access.toml'", "['/a']", false, "switch SASL on or off"},
	} {
		dir := t.TempDir()
		plan, err := Resolve(writeSettings(t, dir, settingsWithRules, rulesForA))
		require.NoError(t, err)
		p := newProcess(plan)
		current, err := p.loadPolicyOnce(zerolog.Nop())
		require.NoError(t, err)
		before := current.Load()
		writeSettings(t, dir, c.settings, c.rules)
		var log bytes.Buffer
		newReloader(p, zerolog.New(&log)).reload()
		after := current.Load()
		if (after != before) != c.applied || !strings.Contains(log.String(), c.logged) || c.applied && strings.Contains(log.String(), "restart") {
			t.Errorf("%s: applied %v, and logged %s", c.name, after != before, &log)
		}
		if c.rules == rulesForA && after.Rules != before.Rules {
			t.Errorf("%s: unchanged rules were replaced, which disconnects clients", c.name)
		}
	}
}

func TestJoinNeedsTheAccessRules(t *testing.T) {
	resolved := func(settings, rules string) *Plan {
		p, err := Resolve(writeSettings(t, t.TempDir(), settings, rules))
		require.NoError(t, err)
		return p
	}
	same := resolved(settingsWithRules, rulesForA)
	rules, err := same.Config.AccessRules()
	require.NoError(t, err)
	member := &remote.Self{Clients: wire.ClientRules{Access: rules.Fingerprint()}}
	assert.NoError(t, checkAsStrictAsCluster(same.Config, member))
	for _, p := range []*Plan{resolved("", ""), resolved(settingsWithRules, rulesForA+"trial = true")} {
		if err := checkAsStrictAsCluster(p.Config, member); err == nil || !strings.Contains(err.Error(), "access_file") {
			t.Errorf("got %v", err)
		}
	}
}

// TestRulesWarnOfOpenJoins: a server that gets its first rules by a reload still admits followers as it did at its start.
func TestRulesWarnOfOpenJoins(t *testing.T) {
	for started, want := range map[string]bool{"join_without_token = true": true, "": false} {
		dir := t.TempDir()
		p, err := Resolve(writeSettings(t, dir, started, ""))
		require.NoError(t, err)
		writeSettings(t, dir, "access_file = 'access.toml'", "['/a']")
		var log bytes.Buffer
		newReloader(newProcess(p), zerolog.New(&log)).reload()
		if strings.Contains(log.String(), "copy all znodes") != want {
			t.Errorf("started with %q, and logged %s", started, &log)
		}
	}
}

func TestAPasswordInAnotherEncodingGetsAWarning(t *testing.T) {
	c := config.Defaults()
	c.SASL.Users = map[string]string{"bob": "pässword", "jo": "p\xe4ssword"}
	warnings := policyWarnings(c, nil)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings.Error(), `"jo": this user's name or password is not in UTF-8`)
}
