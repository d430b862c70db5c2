package config

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestValuesMeanWhatZooKeeperReads: values are interpreted as ZooKeeper's source code does, even where the operator may have
// meant something else.
func TestValuesMeanWhatZooKeeperReads(t *testing.T) {
	for _, test := range []struct {
		line string
		got  func(*Config) any
		want any
		warn string // empty for no warning
	}{
		{"skipACL=true", func(c *Config) any { return c.SkipACL }, false, "reads this as off"},
		{"skipACL=YES", func(c *Config) any { return c.SkipACL }, false, "reads this as off"},
		{"skipACL=yes", func(c *Config) any { return c.SkipACL }, true, "ACLs are off"},
		{"skipACL=no", func(c *Config) any { return c.SkipACL }, false, ""},
		{"zookeeper.skipACL=yes", func(c *Config) any { return c.SkipACL }, false, "if you want that, write skipACL"},
		{"allowSaslFailedClients=yes", func(c *Config) any { return c.SASL.AllowFailed }, false, "reads this as off"},
		{"enforceQuota=TRUE", func(c *Config) any { return c.EnforceQuota }, true, ""},
		{"enforceQuota=1", func(c *Config) any { return c.EnforceQuota }, false, "reads this as off"},
		{"DigestAuthenticationProvider.enabled=yes", func(c *Config) any { return c.DigestEnabled }, true, "but ZooKeeper as off"},
		{"admin.enableServer=no", func(c *Config) any { return c.Admin.Address }, "", "but ZooKeeper as on"},
		{"jute.maxbuffer=0x400000", func(c *Config) any { return c.FrameBytesMax }, 4 << 20, ""},
		{"jute.maxbuffer=4MB", func(c *Config) any { return c.FrameBytesMax }, 1<<20 - 1, "use the default"},
		{"snapCount=010", func(c *Config) any { return c.SnapshotCount }, 8, "reads this as 8"},
		{"snapCount=1", func(c *Config) any { return c.SnapshotCount }, 2, "use 2"},
		{"maxCnxns=-5", func(c *Config) any { return c.MaxConnections }, 0, ""},
		{"autopurge.snapRetainCount=1", func(c *Config) any { return c.SnapshotsKept }, 3, "use 3"},
		{"minSessionTimeout=-1", func(c *Config) any { return c.MinSessionTimeout }, time.Duration(0), ""},
		{"minSessionTimeout=0", func(c *Config) any { return c.MinSessionTimeout }, time.Millisecond, ""},
		{"largeRequestMaxBytes=0", func(c *Config) any { return c.Throttle.LargeBytesMax }, 100 << 20, ""},
		{"requestThrottleLimit=5", func(c *Config) any { return c.Throttle.Requests }, 5, "write request_throttle_max_requests"},
		{"authProvider.1=" + authPackage + "SASLAuthenticationProvider", func(c *Config) any { return c.SASL.Enabled }, true, "no users"},
		{"skipACL=yes # for now", func(c *Config) any { return c.SkipACL }, false, "the comment is a part of the value"},
		{"snapCount=\"5\"", func(c *Config) any { return c.SnapshotCount }, Defaults().SnapshotCount, "the quotes are a part of the value"},
		{"SKIPACL=yes", func(c *Config) any { return c.SkipACL }, false, "did you mean skipACL?"},
		{"forceSync=no", func(c *Config) any { return c.SkipACL }, false, "waits for the disk"},
	} {
		c, warnings, err := parseZooCfgWith(test.line + "\n")
		if err != nil {
			t.Errorf("%s: %v", test.line, err)
			continue
		}
		if got := test.got(c); got != test.want {
			t.Errorf("%s: got %v, want %v", test.line, got, test.want)
		}
		if text := Problems(warnings).Error(); test.warn == "" && text != "" || !strings.Contains(text, test.warn) {
			t.Errorf("%s: warnings %q, want %q", test.line, text, test.warn)
		}
	}
}

// TestJavaFlags: ZooKeeper's start script runs java.env, and composes Java's command line.
func TestJavaFlags(t *testing.T) {
	flags, problems, mistakes := javaFlags("/c/zoo.cfg", map[string]string{"/c/java.env": `# a comment with "quotes
export SERVER_JVMFLAGS="-Xmx1g -Djava.security.auth.login.config=jaas.conf \
  -Djute.maxbuffer=5000000"
JVMFLAGS="$JVMFLAGS ${MORE:--Dzookeeper.tickTime=9} -DskipACL=yes"
ulimit -n 65536
`}, "JVMFLAGS=-Dzookeeper.enforceQuota=true -Dzookeeper.nonesuch=1", "MORE=")
	if len(problems) != 1 || problems[0].Line != 5 || mistakes != nil {
		t.Errorf("got %v and %v, want one warning: the command on line 5", problems, mistakes)
	}
	c, _, warnings, err := parseZooCfg("z", []byte("dataDir=/data\nclientPort=1\nenforceQuota=false\njute.maxbuffer=3000000\n"),
		readerOf(map[string]string{"jaas.conf": jaasFile}), flags...)
	require.NoError(t, err)
	if c.SASL.Users["bob"] != "pw" || c.FrameBytesMax != 5000000 || c.EnforceQuota || c.TickTime == 9*time.Millisecond || c.SkipACL {
		t.Errorf("got %+v", c)
	}
	all := Problems(warnings).Error()
	for _, want := range []string{`"-Dzookeeper.tickTime=9": ZooKeeper and this server read this key only in zoo.cfg`,
		`"-DskipACL=yes": ZooKeeper and this server read this property only with its prefix`,
		`"-Dzookeeper.nonesuch=1": unknown key`, `"jute.maxbuffer=3000000": the value in /c/java.env has precedence`,
		`"enforceQuota=false": replaces the value in $JVMFLAGS`} {
		if !strings.Contains(all, want) {
			t.Errorf("no warning %s in\n%s", want, all)
		}
	}
}

// TestEveryKeyHasOneEffect checks the table.
func TestEveryKeyHasOneEffect(t *testing.T) {
	settings := map[string]bool{}
	for _, s := range Defaults().settings() {
		settings[s.key] = true
	}
	seen := map[string]bool{}
	for _, key := range zooTable {
		effects := 0
		for _, text := range []string{key.effect.sets, key.effect.handledBy, key.effect.needless, key.effect.unsupported, key.effect.refused} {
			if text != "" {
				effects++
			}
		}
		if effects != 1 || key.effect.sets != "" && !settings[key.effect.sets] {
			t.Errorf("%s: got %+v, want one effect", key.name, key.effect)
		}
		if seen[key.name] {
			t.Errorf("%s appears twice", key.name)
		}
		seen[key.name] = true
	}
}
