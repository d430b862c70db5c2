package installing

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// verdict is what a playbook must say about a recorded state.
type verdict struct {
	name     string
	hosts    []recordedHost // by default, server 1 alone
	members  int            // of the running cluster; by default 1
	prepare  func(*recordedCluster)
	playbook string // by default apply
	flags    []string
	says     string // a regular expression
	never    string // the same
	accepts  bool
}

var (
	createFlag   = []string{"-e", "zabkeeper_create=true"}
	renewFlag    = []string{"-e", "zabkeeper_renew=true"}
	recoverFlags = []string{"-e", "zabkeeper_recovery=drill", "-e", "zabkeeper_source=127.0.0.1:/backups"}
)

func withRestoreFlags(flags string) []string {
	return append([]string{"-e", "zabkeeper_restore_flags=" + flags}, recoverFlags...)
}

func hosts(all ...recordedHost) []recordedHost { return all }

var inventoryVerdicts = []verdict{
	{name: "a sound cluster", hosts: hosts(member(1), member(2)), members: 2, accepts: true, says: "Refuse files with mistakes"},
	{name: "no data and no consent", hosts: hosts(emptyHost(1)), says: "No machine of this run has data. If this cluster has run"},
	{name: "no data, and a machine is off", hosts: hosts(emptyHost(1), hostIsOff(2)), flags: createFlag,
		says: "No machine of this run has data. It may be on 127.0.0.2"},
	{name: "an unfinished restore", hosts: hosts(emptyHost(1).with(facts{"restoring": true})), flags: createFlag,
		says: "A restore on 127.0.0.1 has not finished"},
	{name: "a loopback name", hosts: hosts(emptyHost(1).with(facts{"name_is_loopback": true})), flags: createFlag, says: "is a loopback address"},
	{name: "a member is missing", members: 2, says: "The inventory lacks server 2"},
	{name: "exchanged numbers", hosts: hosts(member(1).as(2), member(2).as(1)), members: 2, says: "127.0.0.1 has the data of server 1"},
	{name: "a running member's number", hosts: hosts(member(1), emptyHost(4).as(2)), members: 2, says: "cannot be server 2, which runs at 127.0.0.2"},
	{name: "a new member with a limit", hosts: hosts(member(1), member(2), emptyHost(4)), members: 2, flags: []string{"--limit", "127.0.0.1,127.0.0.4"},
		says: "without --limit"},
	{name: "only a new member with a limit", hosts: hosts(member(1), emptyHost(4)), flags: []string{"--limit", "127.0.0.4"},
		says: "Run the playbook without --limit", never: "fatal.*(zabkeeper_create|recover)"},
	{name: "a migrated server", hosts: hosts(member(1), emptyHost(4).with(facts{"migrated": []string{"zabkeeper-zookeeper.service"}})),
		says: "does not manage migrated clusters"},
	{name: "an edit on the server", hosts: hosts(member(1).with(facts{"files": facts{"server.toml": facts{"sum": "0", "ours": false, "secret": false}}})),
		says: "127.0.0.1 has settings that Ansible has not written"},
	{name: "a port in use", says: "Another program.*listens at", prepare: func(c *recordedCluster) {
		other, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", c.ports[2]))
		require.NoError(c, err)
		c.Cleanup(func() { require.NoError(c, other.Close()) })
	}},
}

var settingsVerdicts = []verdict{
	{name: "a damaged password", says: "No server was changed.*passwords.toml", prepare: func(c *recordedCluster) {
		c.write("passwords.toml", "sasl.users.carol = 'carol-secret\n")
	}},
	{name: "a doubtful rule", flags: []string{"--check"}, accepts: true, says: "warning: access.toml.*apq", prepare: func(c *recordedCluster) {
		c.write("access.toml", "['/']\nwrite = ['sasl:apq']\n")
		c.write("cluster.toml", "access_file = 'access.toml'\n"+recordedSettings)
	}},
	{name: "a program that lacks a setting", says: "No server was changed.*unknown key", prepare: func(c *recordedCluster) {
		c.makePackage(`test "$1" = version || { echo unknown key >&2; exit 2; }`)
	}},
}

var certificateVerdicts = []verdict{
	{name: "a certificate of another CA", says: "not signed by", prepare: func(c *recordedCluster) {
		c.makeCertificates("foreign", recordedNetwork, 1)
		c.write("tls/server-1.pem", readFile(c.T, c.path("foreign/server-1.pem")))
		c.remove("tls/ca-key.pem")
	}},
	{name: "a cut certificate", says: "contains no certificate", prepare: func(c *recordedCluster) {
		c.write("tls/server-1.pem", readFile(c.T, c.path("tls/server-1.pem"))[:100])
		c.remove("tls/ca-key.pem")
	}},
	{name: "another cluster's folder", says: "has no CA that 127.0.0.1 trusts", prepare: func(c *recordedCluster) {
		c.remove("tls")
		c.makeCertificates("tls", recordedNetwork, 1)
	}},
	{name: "no folder tls", flags: createFlag, prepare: removes("tls"), says: "ca.pem is missing. A checkout", never: "replace_ca"},
	{name: "a renewal without the key", flags: renewFlag, prepare: removes("tls/ca-key.pem"), says: "Nothing was renewed.*no ca-key.pem"},
	// Every server's certificate is valid for 127.0.0.1, so this host has another address.
	{name: "a CA that has served other machines", hosts: hosts(emptyHost(4).as(1)), flags: createFlag,
		says: "(?s)server-1.pem was made for 192.0.2.1.*the answer was not yes", prepare: func(c *recordedCluster) {
			c.remove("tls")
			c.makeCertificates("tls", "192.0.2.", 1)
			c.remove("tls/ca-key.pem")
		}},
	{name: "a new CA for a missing one", playbook: "replace_ca", prepare: removes("tls"),
		says: "(?s)locks out every application.*the answer was not yes"},
	{name: "a new CA while a machine is off", playbook: "replace_ca", hosts: hosts(member(1), hostIsOff(2)), members: 2,
		says: "do not answer: 127.0.0.2"},
	{name: "a new CA", playbook: "replace_ca", accepts: true, says: "Refuse to replace encrypted files"},
}

var vaultVerdicts = []verdict{
	{name: "a new member, and the CA's key in Vault", hosts: hosts(member(1), emptyHost(4)), prepare: encrypts("tls/ca-key.pem"),
		says: "ansible-vault decrypt .*/ca-key.pem"},
	{name: "a renewal of a key in Vault", flags: renewFlag, prepare: encrypts("tls/server-1.pem"), says: "ansible-vault decrypt .*/server-1.pem"},
	{name: "a new CA, and keys in Vault", playbook: "replace_ca", prepare: encrypts("tls/admin.pem", "tls/ca-key.pem"),
		says: "ansible-vault decrypt tls/admin.pem"},
	{name: "no password for Vault", says: "Add --ask-vault-pass", prepare: func(c *recordedCluster) {
		without := c.environment
		c.encrypt("passwords.toml", "tls/server-1.pem")
		c.environment = without
	}},
}

var recoveryVerdicts = []verdict{
	{name: "a recovery", playbook: "recover", flags: recoverFlags, accepts: true, says: "Refuse to leave an old server running"},
	{name: "a recovery beside a running server", playbook: "recover", flags: recoverFlags, members: 2, says: "cannot stop the old server at 127.0.0.2"},
	{name: "a recovery while a machine is off", playbook: "recover", flags: recoverFlags, hosts: hosts(emptyHost(1), hostIsOff(2)),
		says: "do not answer: 127.0.0.2"},
	{name: "a recovery that would only preview", playbook: "recover", flags: withRestoreFlags("--dry-run"),
		says: "with --dry-run in zabkeeper_restore_flags"},
	{name: "a recovery whose flags were split", playbook: "recover", flags: withRestoreFlags("--wait=30s --at=15m"),
		says: "would not get --at"},
}

func removes(name string) func(*recordedCluster) { return func(c *recordedCluster) { c.remove(name) } }

func encrypts(names ...string) func(*recordedCluster) {
	return func(c *recordedCluster) { c.encrypt(names...) }
}

// TestCollectionRefuses runs the checks of the playbooks on recorded states. TestSecuredCluster and TestSafeguards show that real machines
// report those facts, and that a refusal leaves them alone.
func TestCollectionRefuses(t *testing.T) {
	t.Parallel()
	processes.NeedProgram(t, "ansible-playbook")
	processes.Need(t, "root", os.Geteuid() == 0) // check.sh changes the user
	for _, verdicts := range [][]verdict{inventoryVerdicts, settingsVerdicts, certificateVerdicts, vaultVerdicts, recoveryVerdicts} {
		for _, v := range verdicts {
			t.Run(v.name, v.check)
		}
	}
}

func (v verdict) check(t *testing.T) {
	if v.hosts == nil {
		v.hosts = hosts(member(1))
	}
	c := newRecordedCluster(t, v.hosts, cmp.Or(v.members, 1))
	if v.prepare != nil {
		v.prepare(c)
	}
	before := c.files()

	out, err := c.play(cmp.Or(v.playbook, "apply"), v.flags)
	require.Equal(t, v.accepts, err == nil, out)
	require.Regexp(t, v.says, out)
	require.NotRegexp(t, "carol-secret|PRIVATE KEY|port is in use", out)
	if v.never != "" {
		require.NotRegexp(t, v.never, out)
	}
	require.Equal(t, before, c.files())
}
