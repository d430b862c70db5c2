package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/environment"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

func TestAJobFindsTheClusterOfItsLock(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "own"}}))
	require.NoError(t, os.Mkdir("zabkeeper", 0o700))
	const profiles = "[production]\nservers = 'a:1,b:1/app'\nauth = 'digest:anna:secret'\nca = 'ca.pem'\n[other]\nservers = 'c:1'"
	require.NoError(t, os.WriteFile(filepath.Join("zabkeeper", "clusters.toml"), []byte(profiles), 0o600))
	t.Setenv("XDG_CONFIG_HOME", dir)
	for name, test := range map[string]struct {
		lock Flags
		auth string
	}{
		"name":  {Flags{name: "production"}, "digest:anna:secret"},
		"flags": {Flags{server: "a:1,b:1/app", ca: "ca.pem", auth: "digest:anna:secret"}, "digest:bob:own"},
		"tls":   {Flags{server: "a:1,b:1/app", tls: true}, "digest:bob:own"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("ZABKEEPER_SERVERS", "")
			t.Setenv("ZABKEEPER_AUTH", "digest:bob:own")
			c, err := test.lock.Find("")
			require.NoError(t, err)
			variables, err := test.lock.JobVariables(c)
			require.NoError(t, err)
			for _, variable := range variables {
				assert.NotContains(t, variable, "secret")
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			t.Chdir(t.TempDir())

			c, err = (&Flags{}).Find("")
			require.NoError(t, err)
			assert.Equal(t, []string{"a:1", "b:1"}, c.Servers)
			assert.Equal(t, "/app", c.Chroot)
			assert.Equal(t, test.auth, c.Auth())
			assert.NotNil(t, c.Dialer)

			o, err := environment.Options()
			require.NoError(t, err)
			assert.Equal(t, c.Servers, o.Servers)
			assert.NotNil(t, o.Dialer)

			for _, other := range []Flags{{server: "c:1"}, {name: "other"}} {
				c, err = other.Find("")
				require.NoError(t, err)
				assert.Equal(t, "c:1", c.Servers[0]+c.Chroot)
				assert.Equal(t, "digest:bob:own", c.Auth())
				assert.Nil(t, c.Dialer, "the lock's certificates are not for another cluster")
			}
		})
	}
}

// enterJob gives the test the environment of the job of 'lock --server'.
func enterJob(t *testing.T, server string) {
	t.Helper()
	lock := Flags{server: server}
	c, err := lock.Find("")
	require.NoError(t, err)
	variables, err := lock.JobVariables(c)
	require.NoError(t, err)
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

func TestAJobKeepsTheUsersServers(t *testing.T) {
	for name, test := range map[string]struct {
		user   string
		locks  []string // from the outermost
		inside string   // what the job sets
		want   string
	}{
		"no variable":                  {"", []string{"a:1/locks"}, "", "a:1/locks"},
		"service records":              {"", []string{"dns-srv://zk.invalid/locks"}, "", "dns-srv://zk.invalid/locks"},
		"a common address":             {"b:1,a:1/shop", []string{"A:1,c:1/shop"}, "", "b:1,a:1/shop"},
		"the default port":             {"a", []string{"a:2181"}, "", "a:2181"},
		"the user's chroot":            {"a:1/shop", []string{"a:1"}, "", "a:1/shop"},
		"the lock's chroot":            {"a:1", []string{"a:1/locks"}, "", "a:1"},
		"other servers":                {"b:1", []string{"a:1"}, "", "b:1"},
		"set inside":                   {"b:1", []string{"a:1"}, "c:1/x", "c:1/x"},
		"set inside to the lock's":     {"b:1", []string{"a:1"}, "a:1", "a:1"},
		"from an outer lock":           {"", []string{"a:1/x", "b:1"}, "", "b:1"},
		"the user's through two locks": {"a:1", []string{"a:1", "b:1"}, "", "a:1"},
		"the inner lock is the user's": {"b:1", []string{"a:1", "b:1"}, "", "b:1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("ZABKEEPER_SERVERS", test.user)
			for _, server := range test.locks {
				enterJob(t, server)
			}
			if test.user != "" {
				assert.Equal(t, test.user, os.Getenv("ZABKEEPER_SERVERS"))
			}
			if test.inside != "" {
				t.Setenv("ZABKEEPER_SERVERS", test.inside)
			}
			_, err := (&Flags{server: "named:1"}).Find("")
			require.NoError(t, err)

			c, err := (&Flags{}).Find("")
			require.NoError(t, err)
			assert.Equal(t, test.want, strings.Join(c.Servers, ",")+c.Chroot)
			o, err := environment.Options()
			require.NoError(t, err)
			assert.Equal(t, test.want, strings.Join(o.Servers, ",")+o.Chroot)
		})
	}
}

func TestWholeClusterDropsOnlyTheChrootOfALock(t *testing.T) {
	env := &Environment{Cluster: &Flags{}}
	t.Setenv("ZABKEEPER_SERVERS", "")
	enterJob(t, "a:1/locks")
	c, err := WholeCluster(env, nil)
	require.NoError(t, err)
	assert.Equal(t, []string{"a:1"}, c.Servers)

	t.Setenv("ZABKEEPER_SERVERS", "a:1/shop")
	_, err = WholeCluster(env, nil)
	require.ErrorContains(t, err, "remove the path")
}
