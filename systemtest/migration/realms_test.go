//go:build linux

package migration

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	serverRealm  = "EXAMPLE.ORG"
	trustedRealm = "CORP.ORG"
)

const kerberosDefaults = `[libdefaults]
default_realm = EXAMPLE.ORG
dns_lookup_kdc = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
udp_preference_limit = 1
`

const kerberosRealm = `[realms]
%[1]s = {
kdc = 127.0.0.1:%[2]d
kdc_listen = 127.0.0.1:%[2]d
kdc_tcp_listen = 127.0.0.1:%[2]d
database_name = %[3]s/%[1]s.db
key_stash_file = %[3]s/%[1]s.stash
}
`

// startRealms starts the KDCs of both realms, with their files in dir. Each host gets HOST.keytab, and the clients share
// clients.keytab. The first client gets a ticket.
func startRealms(t testing.TB, dir string, hosts []string, clients ...string) {
	t.Helper()
	realms := []string{serverRealm, trustedRealm}
	conf := kerberosDefaults
	scripts := map[string]string{}
	for i, port := range processes.FreePorts(t, len(realms)) {
		conf += fmt.Sprintf(kerberosRealm, realms[i], port, dir)
		scripts[realms[i]] = fmt.Sprintf("addprinc -pw trust krbtgt/%s@%s\n", serverRealm, trustedRealm)
	}
	add := func(principal, keytab string) {
		_, realm, _ := strings.Cut(principal, "@")
		scripts[realm] += fmt.Sprintf("addprinc -randkey %[1]s\nktadd -k %[2]s/%[3]s.keytab %[1]s\n", principal, dir, keytab)
	}
	for _, host := range hosts {
		conf += fmt.Sprintf("[domain_realm]\n%s = %s\n", host, serverRealm)
		add("zookeeper/"+host+"@"+serverRealm, host)
	}
	for _, principal := range clients {
		add(principal, "clients")
	}
	require.NoError(t, os.WriteFile(dir+"/krb5.conf", []byte(conf), 0o644))
	for _, realm := range realms {
		processes.Must(t, kerberized(dir, processes.NeedProgram(t, "kdb5_util"), "-r", realm, "create", "-s", "-P", "master")...)
		_, err := processes.Command(scripts[realm], kerberized(dir, "kadmin.local", "-r", realm)...)
		require.NoError(t, err)
	}
	command := kerberized(dir, "krb5kdc", "-n", "-r", serverRealm, "-r", trustedRealm)
	kdc, err := process.Start(exec.Command(command[0], command[1:]...), dir+"/kdc.log")
	require.NoError(t, err)
	t.Cleanup(kdc.Kill)
	processes.Eventually(t, "the client gets a ticket", func() bool {
		_, err := processes.Command("", kerberized(dir, "kinit", "-k", "-t", dir+"/clients.keytab", clients[0])...)
		return err == nil
	})
}

// kerberized returns a command that uses the realms in dir.
func kerberized(dir string, command ...string) []string {
	return append([]string{"env", "KRB5_CONFIG=" + dir + "/krb5.conf", "KRB5_KDC_PROFILE=" + dir + "/krb5.conf",
		"KRB5CCNAME=FILE:" + dir + "/tickets"}, command...)
}

// kerberosLogin returns the section of a JAAS file for the server on a host.
func kerberosLogin(dir, host string) string {
	return fmt.Sprintf("Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true isInitiator=false "+
		"keyTab=\"%s/%s.keytab\" principal=\"zookeeper/%[2]s@%s\"; };\n", dir, host, serverRealm)
}

// TestNamesOfPrincipals asks ZooKeeper for the names of clients of two realms, and then the server that has replaced it.
func TestNamesOfPrincipals(t *testing.T) {
	t.Parallel()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	python := processes.NeedPython(t, "kazoo, puresasl, kerberos")
	const (
		short = "kerberos.removeHostFromPrincipal=true\nkerberos.removeRealmFromPrincipal=true\n"
		rules = `security.auth_to_local=RULE:[2:$1@$0]([nd]n@.*)s/.*/hdfs/ RULE:[1:$1@$0](al@.*)RULE:[1:$1](x.*)s/(.)-/$1_/g ` +
			`RULE:[1:$1@$0](.*@\\QCORP.ORG\\E$)s/@.*/-corp/DEFAULT` + "\n"
	)
	principals := strings.Fields("bob@EXAMPLE.ORG bob@CORP.ORG nn/h@EXAMPLE.ORG dn/h@CORP.ORG rm/h@CORP.ORG al@EXAMPLE.ORG x-y-z@CORP.ORG a/b/c@CORP.ORG")
	dir := t.TempDir()
	startRealms(t, dir, []string{"127.0.0.1"}, principals...)
	require.NoError(t, os.WriteFile(dir+"/jaas.conf", []byte(kerberosLogin(dir, "127.0.0.1")), 0o644))
	flags := []string{"-XX:TieredStopAtLevel=1", "-Djava.security.krb5.conf=" + dir + "/krb5.conf", "-Djava.security.auth.login.config=" + dir + "/jaas.conf"}
	for settings, want := range map[string]string{
		short:         "bob bob@CORP.ORG nn dn/h@CORP.ORG rm/h@CORP.ORG al x-y-z@CORP.ORG refused",
		short + rules: "bob bob-corp hdfs hdfs rm/h@CORP.ORG al@EXAMPLE.ORG x_y_z refused",
		rules:         "bob@EXAMPLE.ORG bob-corp@CORP.ORG hdfs/h@EXAMPLE.ORG hdfs/h@CORP.ORG rm/h@CORP.ORG al@EXAMPLE.ORG x_y_z@CORP.ORG refused",
	} {
		c := processes.Empty(t)
		s := c.Add(1, processes.Loopback(t, 1)[0])
		s.Env = []string{"SERVER_JVMFLAGS=" + strings.Join(flags, " ")}
		c.WriteZooCfg(s, fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\nadmin.enableServer=false\n"+
			"authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n%s", s.Data, s.Ports[2], settings))
		for _, args := range [][]string{s.ZooKeeperArgs("", flags...), s.ZabkeeperArgs(processes.Binary)} {
			s.Args = args
			c.Start(s)
			processes.Eventually(t, "the server serves", func() bool { return s.Mode() == "standalone" })
			whoami := kerberized(dir, python, "kazoo_whoami.py", s.Client, dir+"/clients.keytab")
			got, err := processes.Command("", append(whoami, principals...)...)
			require.NoError(t, err, got)
			require.Equal(t, strings.Fields(want), strings.Fields(got), "%s with\n%s", args[0], settings)
			s.Kill()
		}
	}
}

// TestUpgradeKeepsNamesAndRealms: a server that has run with 0.7.0 does not start with other rights until its operator confirms the rules.
func TestUpgradeKeepsNamesAndRealms(t *testing.T) {
	t.Parallel()
	python := processes.NeedPython(t, "kazoo, puresasl, kerberos")
	principals := []string{"nn@EXAMPLE.ORG", "bob@CORP.ORG"}
	dir := t.TempDir()
	startRealms(t, dir, []string{"127.0.0.1"}, principals...)
	require.NoError(t, os.WriteFile(dir+"/jaas.conf", []byte(kerberosLogin(dir, "127.0.0.1")), 0o644))
	c := processes.Empty(t)
	s := c.Add(1, processes.Loopback(t, 1)[0])
	plain := fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\n", s.Data, s.Ports[2])
	settings := plain + "java.security.auth.login.config=" + dir + "/jaas.conf\nsuperUser=hdfs@EXAMPLE.ORG\n" +
		"security.auth_to_local=RULE:[1:$1](nn)s/.*/hdfs/ DEFAULT\n"
	const (
		stops     = "kerberos.keepUnmappedNames"
		earlier   = "nn@EXAMPLE.ORG refused"
		confirmed = "hdfs@EXAMPLE.ORG, bob@CORP.ORG" // a super user has a second identity, with an empty name
	)
	release := releases.Program(t, "0.7.0")
	for _, step := range []struct{ name, program, settings, want string }{
		{"0.7.0", release, settings, earlier},
		{"the upgrade, without Kerberos by mistake", processes.Binary, plain, ""},
		{"a restart", processes.Binary, settings, stops},
		{"a rollback", release, settings, earlier},
		{"the second upgrade", processes.Binary, settings, stops},
		{"the confirmation", processes.Binary, settings + "kerberos.keepUnmappedNames=true\n", confirmed},
	} {
		c.WriteZooCfg(s, step.settings)
		s.Args = s.ZabkeeperArgs(step.program)
		if step.want == stops {
			for _, args := range [][]string{s.Args, {step.program, "config", "check", "--zoocfg", s.ZooCfg}} {
				_, err := processes.Command("", args...)
				require.ErrorContains(t, err, stops, step.name)
			}
			continue
		}
		c.Start(s)
		c.AwaitServing(s)
		if step.want != "" {
			whoami := kerberized(dir, python, "kazoo_whoami.py", s.Client, dir+"/clients.keytab")
			got, err := processes.Command("", append(whoami, principals...)...)
			require.NoError(t, err, got)
			require.Equal(t, strings.Fields(step.want), strings.Fields(got), step.name)
		}
		s.Kill()
	}
}

// TestNewDiskKeepsTheLoginsOfItsCluster: servers with one zoo.cfg give each principal the same name.
func TestNewDiskKeepsTheLoginsOfItsCluster(t *testing.T) {
	t.Parallel()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	python := processes.NeedPython(t, "kazoo, puresasl, kerberos")
	principals := []string{"nn@EXAMPLE.ORG", "bob@CORP.ORG"}
	dir := t.TempDir()
	startRealms(t, dir, []string{"127.0.0.1"}, principals...)
	require.NoError(t, os.WriteFile(dir+"/jaas.conf", []byte(kerberosLogin(dir, "127.0.0.1")), 0o644))
	settings := "tickTime=2000\ninitLimit=10\nsyncLimit=5\nadmin.enableServer=false\njava.security.auth.login.config=" + dir + "/jaas.conf\n" +
		"superUser=nn@EXAMPLE.ORG\nsecurity.auth_to_local=RULE:[1:$1](nn)s/.*/hdfs/ DEFAULT\n"
	for beginning, want := range map[string]string{
		releases.Last(t): "hdfs@EXAMPLE.ORG bob@CORP.ORG",
		"now":            "hdfs@EXAMPLE.ORG bob@CORP.ORG",
		"ZooKeeper":      "hdfs@EXAMPLE.ORG bob@CORP.ORG",
	} {
		t.Run(beginning, func(t *testing.T) {
			c := processes.Empty(t)
			for i, spec := range processes.Loopback(t, 3) {
				c.Add(i+1, spec)
			}
			for _, s := range c.Servers {
				own := fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\n", s.Data, s.Ports[2])
				c.WriteZooCfg(s, own+settings+processes.ServerLines(c.Servers...))
				switch beginning {
				case "ZooKeeper":
					s.Args = s.ZooKeeperArgs("", "-XX:TieredStopAtLevel=1")
				case "now":
					s.Args = s.ZabkeeperArgs(processes.Binary)
				default:
					s.Args = s.ZabkeeperArgs(releases.Program(t, beginning))
				}
			}
			c.StartAll()
			processes.KillTogether(c.Servers...)
			for _, s := range c.Servers {
				s.Args = s.ZabkeeperArgs(processes.Binary)
			}
			c.StartAll()

			emptied := c.Followers()[0]
			emptied.Kill()
			require.NoError(t, os.RemoveAll(emptied.Data))
			require.NoError(t, emptied.WriteMyID())
			c.StartAll()
			for _, s := range c.Servers {
				whoami := kerberized(dir, python, "kazoo_whoami.py", s.Client, dir+"/clients.keytab")
				got, err := processes.Command("", append(whoami, principals...)...)
				require.NoError(t, err, got)
				require.Equal(t, strings.Fields(want), strings.Fields(got), "server %d", s.ID)
			}
		})
	}
}
