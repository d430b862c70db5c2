// Package accesscontrol_test tries every way of reaching the data, at every socket on which the programs listen, under each
// security policy.
package accesscontrol_test

import (
	"context"
	"crypto/tls"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// policy is a way to protect a cluster.
type policy struct {
	settings, tls string
	prepare       func(*site)
	// open has the probes that succeed for an outsider, by endpoint. Those with the prefix "tls " use TLS.
	open   map[string]string
	causes []string // that the server must log
}

const optionalTLS = "unified = true\nclients = \"want\""

var policies = map[string]policy{
	"none": {settings: "operator_proof = false", tls: optionalTLS, open: map[string]string{ // this shows that the probes can succeed
		"client_port":      "read,copy,oper,top,tls read,tls copy,tls oper,tls top",
		"tls.address":      "tls read,tls copy,tls oper,tls top",
		"admin.address":    "page,dump,snapshot,restore,tls page,tls dump,tls snapshot,tls restore",
		"balance --listen": "read"}},
	"operators": {tls: optionalTLS, open: map[string]string{
		"client_port":      "read,tls read",
		"tls.address":      "tls read",
		"admin.address":    "page,dump,tls page,tls dump",
		"balance --listen": "read"},
		causes: []string{"may come through a tunnel", "clients of a proxy", "only the super user and operators"}},
	"TLS only": {tls: "required = true\nclients = \"need\"",
		causes: []string{"TLS handshake failed", "must use TLS", "need a certificate"}},
	"enforce_auth": {settings: `enforce_auth = ["sasl"]`, tls: optionalTLS, causes: []string{"only clients that have logged in"}},
	"access lists": {tls: optionalTLS, prepare: protectSecret,
		open:   map[string]string{"admin.address": "dump,tls dump"}, // as in ZooKeeper, access lists do not hide names
		causes: []string{"only the super user and operators"}},
}

// protectSecret restricts the secret to its owner. It then lets the outsider make itself the administrator of the open root znode.
func protectSecret(s *site) {
	_, err := s.owner.SetACL(s.Context(), "/secret", client.CreatorACL(), client.AnyVersion)
	require.NoError(s, err)
	taken := outsider{}.inSession(s.Context(), s.address("client_port"), func(k *client.Client) bool {
		_, err := k.SetACL(s.Context(), "/", append(client.CreatorACL(), client.ReadACL()...), client.AnyVersion)
		return err == nil
	})
	if !taken {
		s.Fatal("the outsider cannot take the root")
	}
}

func TestEveryEntranceKeepsEveryPolicy(t *testing.T) {
	manual, err := os.ReadFile("../../docs/operate/security.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(manual), "\n## Ports\n")
	table, _, _ = strings.Cut(table, "\n## ")
	for name, policy := range policies {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			site := newSite(t, policy.settings, policy.tls)
			if site.startHelpers(policy.tls == optionalTLS); policy.prepare != nil {
				policy.prepare(site)
			}
			sockets := site.sockets()
			for address, endpoint := range sockets {
				if endpoint == "" || !strings.Contains(table, "`"+endpoint+"`") {
					t.Errorf("docs/operate/security.md does not list the endpoint %q at %s", endpoint, address)
				}
			}
			// On a busy machine, an attempt may end before it is refused.
			processes.Eventually(t, "the logs name the causes of the refusals", func() bool {
				var all sync.WaitGroup
				for address, endpoint := range sockets {
					all.Go(func() { site.tryProbes(address, endpoint, strings.Split(policy.open[endpoint], ",")) })
				}
				all.Wait()
				log := site.read("server.log")
				return !slices.ContainsFunc(policy.causes, func(cause string) bool { return !strings.Contains(log, cause) }) &&
					strings.Contains(site.read("lead.log"), "is not the address of a server in the ensemble's file")
			})
		})
	}
}

// tryProbes tries all probes at an address. A port that does not understand a probe may be silent, so those that must fail get
// little time.
func (s *site) tryProbes(address, endpoint string, open []string) {
	var all sync.WaitGroup
	for prefix, who := range map[string]outsider{"": {}, "tls ": {&tls.Config{InsecureSkipVerify: true}}} { //nolint:gosec // an outsider
		for _, probeName := range slices.Sorted(maps.Keys(probes)) {
			try := func(limit time.Duration) bool {
				ctx, cancel := context.WithTimeout(s.Context(), limit)
				defer cancel()
				return probes[probeName](who, ctx, address)
			}
			all.Go(func() {
				if !slices.Contains(open, prefix+probeName) {
					if try(3 * time.Second) {
						s.Errorf("%s at %s: an outsider can %q", endpoint, address, prefix+probeName)
					}
					return
				}
				for end := time.Now().Add(time.Minute); !try(time.Minute); time.Sleep(50 * time.Millisecond) {
					if time.Now().After(end) {
						s.Errorf("%s at %s: %q does not work", endpoint, address, prefix+probeName)
						return
					}
				}
			})
		}
	}
	all.Wait()
}

// TestAuthorizedClientsAreAdmitted checks that the strictest policy still admits those who are authorized.
func TestAuthorizedClientsAreAdmitted(t *testing.T) {
	t.Parallel()
	site := newSite(t, `enforce_auth = ["sasl"]`, "required = true\nclients = \"need\"")
	admin := site.address("admin.address")
	for _, c := range []struct{ path, login, want string }{
		{"/api/subtree?path=/secret", "sasl owner:password", secret},
		{"/commands/dump", "sasl owner:password", secretName},
		{"/commands/dump", "sasl owner:wrong", "wrong user or password"},
		{"/commands/snapshot", "digest " + superLogin, secret},
		{"/commands/snapshot", "x509", "only clients that have logged in"},
	} {
		if got := fetch(t.Context(), site.certs.Dial, http.MethodGet, admin+c.path, c.login); !strings.Contains(got, c.want) {
			t.Errorf("%s as %s: %.200q", c.path, c.login, got)
		}
	}
	for path, want := range map[string]string{"/commands/ruok": `"error" : null`, "/api/cluster": `"mode"`} {
		if got := fetch(t.Context(), resolver.Dial, http.MethodGet, admin+path, ""); !strings.Contains(got, want) {
			t.Errorf("%s without anything: %.200q", path, got)
		}
	}
	if got, err := client.Ask(t.Context(), site.certs.Dial, site.address("client_port"), "oper conf\n"); !strings.Contains(got,
		"dataDir=") {
		t.Errorf("the server's user is no operator: %q, %v", got, err)
	}

	site.write("open.toml", "")
	site.start("open guest", "would serve", "serve", "--join", site.address("client_port"), "--data", site.path("guest"), "--config",
		site.path("open.toml"))
	site.logs("open guest", `enforce_auth = ["sasl"] and tls.required = true and tls.clients = "need"`)
}

// TestThePageTrustsOnlyTheClientPortsCA uses a zoo.cfg, whose admin server has the certificates of the servers.
func TestThePageTrustsOnlyTheClientPortsCA(t *testing.T) {
	t.Parallel()
	site := newSite(t, "", optionalTLS) // for its certificates
	processes.Must(t, processes.Binary, "cert", "--nodes", site.path("nodes"), "--dir", site.path("other"))
	other, err := certificates.New(certificates.Options{Certificate: site.path("other/client.pem"), Trusted: site.path("other/ca.pem")})
	require.NoError(site, err)
	admin := site.open("admin.address")
	site.write("zoo.cfg", strings.ReplaceAll(`dataDir=DIR/zoo
secureClientPort=`+port(site.open("client_port"))+`
secureClientPortAddress=127.0.0.1
ssl.keyStore.location=DIR/tls/server-1.pem
ssl.trustStore.location=DIR/tls/ca.pem
ssl.quorum.keyStore.location=DIR/other/server-1.pem
ssl.quorum.trustStore.location=DIR/other/ca.pem
admin.enableServer=true
admin.forceHttps=true
admin.needClientAuth=true
admin.serverAddress=127.0.0.1
admin.serverPort=`+port(admin)+"\n", "DIR", site.dir))
	site.start("zoo", "serving the web page", "serve", "--zoocfg", site.path("zoo.cfg"), "--admin", admin)
	if got := fetch(t.Context(), other.Dial, http.MethodGet, admin+"/api/node?path=/", ""); !strings.Contains(got, "a certificate that it trusts") {
		t.Errorf("with a certificate that the client port refuses: %.200q", got)
	}
}
