package clients

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	krbclient "github.com/go-krb5/krb5/client"
	krbconfig "github.com/go-krb5/krb5/config"
	"github.com/go-krb5/krb5/gssapi"
	"github.com/go-krb5/krb5/keytab"
	"github.com/go-krb5/krb5/spnego"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/kerberos"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	realm   = "EXAMPLE.ORG"
	service = "zookeeper/localhost"
)

const clientConfiguration = `[libdefaults]
 default_realm = %[1]s
 dns_lookup_kdc = false
 dns_canonicalize_hostname = false
 udp_preference_limit = 1
[realms]
 %[1]s = {
  kdc = 127.0.0.1:%[2]d
 }
`

const serverConfiguration = `[kdcdefaults]
 kdc_listen = 127.0.0.1:%[2]d
 kdc_tcp_listen = 127.0.0.1:%[2]d
[realms]
 %[1]s = {
  database_name = %[3]s/db
  key_stash_file = %[3]s/stash
  acl_file = %[3]s/acl
 }
`

// kdc is a Kerberos server for one realm.
type kdc struct {
	dir  string
	conf string // krb5.conf
}

func (k *kdc) keytab(name string) string { return filepath.Join(k.dir, name+".keytab") }

// startKDC starts a Kerberos server with keys for ZooKeeper, bob and others, each in a keytab.
func startKDC(t *testing.T) *kdc {
	t.Helper()
	for _, name := range []string{"kdb5_util", "kadmin.local", "krb5kdc", "kinit"} {
		processes.NeedProgram(t, name)
	}
	k := &kdc{dir: t.TempDir()}
	k.conf = filepath.Join(k.dir, "krb5.conf")
	port := processes.FreePorts(t, 1)[0]
	profile := filepath.Join(k.dir, "kdc.conf")
	for name, text := range map[string]string{
		k.conf:  fmt.Sprintf(clientConfiguration, realm, port),
		profile: fmt.Sprintf(serverConfiguration, realm, port, k.dir),
	} {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	environment := append(os.Environ(), "KRB5_CONFIG="+k.conf, "KRB5_KDC_PROFILE="+profile)
	run := func(name string, args ...string) {
		t.Helper()
		cmd := command(t, name, args...)
		cmd.Env = environment
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s %q: %v\n%s", name, args, err, out)
		}
	}
	run("kdb5_util", "create", "-s", "-r", realm, "-P", "master")
	for name, principal := range map[string]string{"server": service, "bob": "bob", "host": "eve/host.example.org",
		"other": "other/localhost"} {
		run("kadmin.local", "-q", "addprinc -randkey "+principal)
		run("kadmin.local", "-q", "ktadd -k "+k.keytab(name)+" "+principal)
	}
	cmd := exec.Command("krb5kdc", "-n", "-P", filepath.Join(k.dir, "pid"))
	cmd.Env = environment
	server, err := process.Start(cmd, filepath.Join(k.dir, "log"))
	require.NoError(t, err)
	t.Cleanup(server.Kill)
	processes.Eventually(t, "the Kerberos server accepts connections", func() bool {
		nc, err := net.DialTimeout("tcp", fmt.Sprintf("127.0.0.1:%d", port), time.Second)
		if err == nil {
			_ = nc.Close()
		}
		return err == nil
	})
	return k
}

// kerberized starts a server that requires a SASL login and has a key in the realm.
func (k *kdc) kerberized(t *testing.T, more string) *processes.Cluster {
	t.Helper()
	return processes.NewWith(t, 1, fmt.Sprintf("enforce_auth = [\"sasl\"]\n[sasl]\nkeytab = %q\nprincipal = %q\n%s",
		k.keytab("server"), service+"@"+realm, more))
}

// TestZkCliLogsInWithKerberos uses ZooKeeper's own client.
func TestZkCliLogsInWithKerberos(t *testing.T) {
	processes.NeedProgram(t, zkCli)
	k := startKDC(t)
	c := k.kerberized(t, "[sasl.users]\nal = \"x\"\n")
	module := fmt.Sprintf("com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=%q "+
		"storeKey=true useTicketCache=false principal=%q", k.keytab("bob"), "bob@"+realm)
	flags := "-Djava.security.krb5.conf=" + k.conf + " -Dzookeeper.server.principal=" + service + "@" + realm
	out := zkCliAs(t, c, module, flags, "create /java secret sasl:bob@"+realm+":cdrwa", "whoami", "get /java")
	wantAll(t, out, "SaslAuthenticated", "Created /java", "sasl: bob@"+realm, "secret")
	// The server still offers DIGEST-MD5.
	wantAll(t, zkCliAs(t, c, digestModule("al", "x"), "", "whoami"), "sasl: al")
}

// ticket returns the first token of a client, whose key is in a keytab.
func (k *kdc) ticket(t *testing.T, key, principal, target string, flags ...int) []byte {
	t.Helper()
	conf, err := krbconfig.Load(k.conf)
	require.NoError(t, err)
	keys, err := keytab.Load(k.keytab(key))
	require.NoError(t, err)
	login := krbclient.NewWithKeytab(principal, realm, keys, conf)
	require.NoError(t, login.Login())
	t.Cleanup(login.Destroy)
	serviceTicket, session, err := login.GetServiceTicket(target)
	require.NoError(t, err)
	token, err := spnego.NewKRB5TokenAPREQ(login, serviceTicket, session, flags, nil)
	require.NoError(t, err)
	b, err := token.Marshal()
	require.NoError(t, err)
	return b
}

// TestKerberosTokens exchanges tokens without a connection.
func TestKerberosTokens(t *testing.T) {
	kdc := startKDC(t)
	m, err := kerberos.New(kerberos.Options{Keytab: kdc.keytab("server"), Principal: service + "@" + realm})
	require.NoError(t, err)
	refused := func(what string, conversation sasl.Conversation, token []byte) {
		t.Helper()
		if answer, err := conversation.Respond(token); err == nil || answer != nil {
			t.Errorf("%s: got %x, %v", what, answer, err)
		}
		if _, ok := conversation.Name(); ok {
			t.Errorf("%s: logged in", what)
		}
	}
	ticket := kdc.ticket(t, "bob", "bob", service)
	conversation := m.Begin()
	offer, err := conversation.Respond(ticket)
	if err != nil || !m.Takes(ticket) || len(offer) < 20 {
		t.Fatalf("%x, %v", offer, err)
	}
	refused("an unsigned choice", conversation, offer)
	refused("a token after a refusal", conversation, ticket)
	refused("the same ticket again", m.Begin(), ticket)
	refused("no ticket", m.Begin(), []byte{0x60, 0x03, 0x06, 0x01, 0x2a})
	refused("nothing", m.Begin(), nil)
	refused("a ticket for another service", m.Begin(), kdc.ticket(t, "bob", "bob", "other/localhost"))
	damaged := kdc.ticket(t, "bob", "bob", service)
	damaged[len(damaged)-5] ^= 1
	refused("a damaged ticket", m.Begin(), damaged)
	for i := range ticket { // every truncation
		refused("a short token", m.Begin(), ticket[:i])
	}

	// A client may ask the server to prove its identity. The proof comes before the offer.
	conversation = m.Begin()
	proof, err := conversation.Respond(kdc.ticket(t, "host", "eve/host.example.org", service, gssapi.ContextFlagMutual))
	var rep spnego.KRB5Token
	if err != nil || rep.Unmarshal(proof) != nil || !rep.IsAPRep() {
		t.Errorf("the proof: %x, %v", proof, err)
	}
	if offer, err = conversation.Respond(nil); err != nil || len(offer) < 20 {
		t.Errorf("the offer: %x, %v", offer, err)
	}
	_, err = kerberos.New(kerberos.Options{Keytab: kdc.keytab("bob"), Principal: service + "@" + realm})
	if err == nil || !strings.Contains(err.Error(), "has no key of") {
		t.Errorf("the wrong keytab: %v", err)
	}
}

// TestKazooLogsInWithKerberos uses kazoo on MIT's library, which requires the server's proof.
func TestKazooLogsInWithKerberos(t *testing.T) {
	python := processes.NeedPython(t, "kazoo, puresasl, kerberos")
	k := startKDC(t)
	c := k.kerberized(t, "remove_realm = true\n")
	address := strings.ReplaceAll(c.Addresses()[0], "127.0.0.1", "localhost")
	cmd := command(t, python, "kazoo_kerberos.py", address, "bob")
	cmd.Env = append(os.Environ(), "KRB5_CONFIG="+k.conf, "KRB5CCNAME=FILE:"+filepath.Join(k.dir, "cache"))
	login := command(t, "kinit", "-k", "-t", k.keytab("bob"), "bob@"+realm)
	login.Env = cmd.Env
	if out, err := login.CombinedOutput(); err != nil {
		t.Fatalf("kinit: %v\n%s", err, out)
	}
	mustFinish(t, cmd)
}

// TestUnmappedNamesKeepTheirRights: an ACL with the name that 0.7.0 gave a client admits it only on request.
// A server also still starts with rules that it cannot read.
func TestUnmappedNamesKeepTheirRights(t *testing.T) {
	python := processes.NeedPython(t, "kazoo, puresasl, kerberos")
	k := startKDC(t)
	jaas := filepath.Join(k.dir, "jaas.conf")
	require.NoError(t, os.WriteFile(jaas, fmt.Appendf(nil, "Server { com.sun.security.auth.module.Krb5LoginModule required keyTab=%q principal=%q; };",
		k.keytab("server"), service+"@"+realm), 0o600))
	environment := []string{"env", "KRB5_CONFIG=" + k.conf, "KRB5CCNAME=FILE:" + filepath.Join(k.dir, "cache")}
	processes.Must(t, append(environment, "kinit", "-k", "-t", k.keytab("bob"), "bob@"+realm)...)
	for _, test := range []struct {
		rules, want string
		readable    bool
		founder     string // a release; empty for a new cluster
	}{
		{"RULE:[1:$1]s/bob/robert/\nkerberos.keepUnmappedNames=true", "finished", true, "0.9.0"},
		{"RULE:[1:$1]s/bob/robert/\nkerberos.keepUnmappedNames=false", "NoAuthError", true, "0.9.0"},
		{"RULE:[1:$1]s/bob/robert/", "NoAuthError", true, ""},
		{"RULE:[1:$1]s/bob/robert/\nkerberos.keepUnmappedNames=true", "finished", true, ""},
		{"RULE:[1:$1]s/bob/robert/L", "finished", false, ""},
	} {
		c := processes.Empty(t)
		s := c.Add(1, processes.Loopback(t, 1)[0])
		c.WriteZooCfg(s, fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\njava.security.auth.login.config=%s\n"+
			"security.auth_to_local=%s\n", s.Data, s.Ports[2], jaas, test.rules))
		if test.founder != "" {
			c.Program = releases.Program(t, test.founder)
			c.StartAll()
			s.Kill()
			c.Program = processes.Binary
		}
		out, err := processes.Run("config", "check", "--zoocfg", s.ZooCfg)
		require.Equal(t, test.readable, err == nil, "%s %v", out, err)
		c.Start(s)
		c.AwaitServing(s)
		out, err = processes.Command("", append(environment, python, "kazoo_kerberos.py", fmt.Sprint("localhost:", s.Ports[2]), "bob@"+realm)...)
		require.Contains(t, fmt.Sprint(out, err), test.want, test.rules)
	}
}
