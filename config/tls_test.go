package config

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestZooCfgWithTLS: keys that ask for encryption must never be ignored.
func TestZooCfgWithTLS(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"k.p12", "t.jks", "pw"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("secret\n"), 0o600))
	}
	file := filepath.Join(dir, "zoo.cfg")
	const three = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
	myid := readerOf(map[string]string{"/data/myid": "1"})
	text := three + "dataDir=/data\nclientPort=2181\nsecureClientPort=2281\nssl.keyStore.location=k.p12\n" +
		"ssl.keyStore.passwordPath=pw\nssl.trustStore.location=t.jks\n" +
		"ssl.trustStore.password=x\nssl.clientAuth=want\nssl.enabledProtocols=TLSv1.3\nsslQuorum=true\n" +
		"portUnification=true\nssl.quorum.keyStore.location=k.p12\n" +
		"ssl.quorum.trustStore.location=t.jks\nserverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
	c, _, warnings, err := parseZooCfg(file, []byte(text), myid)
	require.NoError(t, err)
	own, trusted, err := c.TLS.Passwords()
	if err != nil || own != "secret" || trusted != "x" {
		t.Errorf("passwords %q and %q, %v", own, trusted, err)
	}
	if c.TLS.Address != ":2281" || c.TLS.Certificate != filepath.Join(dir, "k.p12") || c.TLS.Clients != "want" ||
		c.TLS.VersionMin != "1.3" || !c.X509.Enabled {
		t.Errorf("for clients: %+v", c.TLS)
	}
	if s := c.ServerTLS; !s.Enabled || !s.Unified || s.Trusted != filepath.Join(dir, "t.jks") || !s.CheckHosts {
		t.Errorf("between servers: %+v", s)
	}
	if len(warnings) != 0 {
		t.Errorf("warnings: %v", warnings)
	}
	c, _, warnings, err = parseZooCfg(file, []byte(three+"dataDir=/data\nclientPort=2181\nsecureClientPort=2281\n"), myid)
	if err != nil || c.TLS.Enabled() || !strings.Contains(Problems(warnings).Error(), "stays closed") {
		t.Errorf("a secure port without a certificate: got %v, %v", warnings, err)
	}
	if _, _, _, err = parseZooCfg(file, []byte(three+"dataDir=/data\nsecureClientPort=2281\n"), myid); err == nil {
		t.Error("a server without any port that works was accepted")
	}
	for line, want := range map[string]string{
		"sslQuorum=true":                "TLS needs a certificate",
		"portUnification=true":          "TLS needs a certificate",
		"ssl.crl=true":                  "revoked",
		"quorum.auth.enableSasl=true":   "SASL",
		"ssl.quorum.clientAuth=perhaps": "write need",
	} {
		_, _, _, err := parseZooCfg(file, []byte(three+"dataDir=/data\nclientPort=2181\n"+line+"\n"), myid)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestExposed(t *testing.T) {
	c := Defaults()
	table := &Table{Rows: []Row{{ID: 1, Host: "127.0.0.1"}, {ID: 2, Host: "localhost"}}}
	if got := c.Exposed(table); got != "" {
		t.Errorf("on loopback: got %s", got)
	}
	table.Rows[1].Host = "10.0.0.2"
	if got := c.Exposed(table); !strings.Contains(got, "10.0.0.2") {
		t.Errorf("got %q", got)
	}
	if c.ServerTLS.Enabled = true; c.Exposed(table) != "" {
		t.Error("a server with TLS counts as exposed")
	}
}

func TestOneServerIsExposed(t *testing.T) {
	for _, test := range []struct {
		row         Row
		listenOnAll bool
		address     string
		want        string
	}{
		{Row{ID: 1, Host: "10.0.0.1", ElectionPort: 7101}, false, "", "server 1 at 10.0.0.1"},
		{Row{ID: 1, Host: "localhost", ElectionPort: 7101}, true, "", "all addresses of this machine"},
		{Row{ID: 1, Host: "localhost", ElectionPort: 7101}, false, ":7201", ":7201"},
		{Row{ID: 1, Host: "localhost", ElectionPort: 7101}, false, "", ""},
		{Row{ID: 1, Host: "10.0.0.1"}, true, "", ""}, // it has no such ports
	} {
		c := Defaults()
		c.ListenOnAll, c.LeaderAddress = test.listenOnAll, test.address
		if got := c.Exposed(&Table{Rows: []Row{test.row}}); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

// TestClientsInEachNotation: --tls makes certificates optional unless the file demands them.
func TestClientsInEachNotation(t *testing.T) {
	for _, text := range []string{"[tls]\nclients = 'need'", "tls.clients = 'need'", "tls . clients = 'need'", "tls = {clients = 'need'}"} {
		c := Defaults()
		_, problems, err := c.assignAll("server.toml", []byte(text))
		require.NoError(t, err)
		require.Empty(t, problems)
		require.True(t, c.TLS.ClientsSet, text)
	}
}

func TestJavasSwitchForRevocationGetsAWarning(t *testing.T) {
	for value, want := range map[string]int{"true": 1, "false": 0} {
		z := newZooCfg("z")
		z.collectFlags([]property{{key: "-Dcom.sun.net.ssl.checkRevocation", value: value}})
		z.checkRevocation()
		require.Len(t, z.warnings, want)
	}
}

func TestSettingsThatWouldAdmitAnyoneAreRefused(t *testing.T) {
	const own = "certificate = 'own.pem'\n"
	for text, mistake := range map[string]string{
		"[tls]\nrequired = true\n" + own:                     "tls.trusted",
		"[tls]\naddress = ':2281'\nclients = 'want'\n" + own: "tls.trusted",
		"[tls]\nrequired = true\nclients = 'none'\n" + own:   "",
		"[tls]\nrequired = true\ntrusted = 'ca.pem'\n" + own: "",
		"[tls]\n" + own:                                             "",
		"[server_tls]\nenabled = true\n" + own:                      "server_tls.trusted",
		"[server_tls]\nenabled = true\nsecret_file = 'secret'":      "",
		"[admin_tls]\naddress = ':1'\n" + own:                       "",
		"[admin_tls]\naddress = ':1'\nclients = 'need'\n" + own:     "admin_tls.trusted",
		"http_tls = {address = ':1', clients = 'want'}\ntls." + own: "tls.trusted",
		"enforce_auth = ['digest']":                                 "digest",
		"enforce_auth = ['x509', 'ip']\nx509.enabled = true":        "ip",
		"enforce_auth = ['x509']\nx509.enabled = true":              "",
	} {
		file := filepath.Join(t.TempDir(), "server.toml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		if _, err := Load(file); mistake == "" {
			require.NoError(t, err, text)
		} else {
			require.ErrorContains(t, err, strconv.Quote(mistake), text)
		}
	}
}

func TestAKeyOrPasswordOfARoleNeedsItsStore(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.toml")
	for text, want := range map[string]string{
		"[tls]\ndial_key = 'SECRET'":                       "no effect without tls.dial_certificate",
		"[server_tls]\naccept_trusted_password = 'SECRET'": "no effect without server_tls.accept_trusted",
	} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		_, err := Load(file)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "SECRET")
	}
}
