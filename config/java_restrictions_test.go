package config

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// loadInstallation writes the files of an unpacked ZooKeeper, and reads its settings.
func loadInstallation(t *testing.T, lines string, files map[string]string) (*Config, Problems) {
	t.Helper()
	home := t.TempDir()
	files["conf/zoo.cfg"] = "dataDir=/data\nclientPort=2181\n" + lines
	for name, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(home, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(home, name), []byte(text), 0o600))
	}
	c, _, warnings, err := Launch{}.LoadZooCfg(filepath.Join(home, "conf", "zoo.cfg"))
	require.NoError(t, err, files)
	return c, warnings
}

const withClientTLS = "secureClientPort=2281\nssl.keyStore.location=zoo.cfg\n"

func TestPreferIPv4StackIsObeyedEverywhere(t *testing.T) {
	const option = "-Djava.net.preferIPv4Stack="
	for _, test := range []struct {
		file, text string
		want       bool
	}{
		{"conf/java.env", "JVMFLAGS=" + option + "true", true},
		{"conf/java.env", "JVMFLAGS=" + option + "false", false},
		{"conf/java.env", "if hasIPv6; then :; else JVMFLAGS=" + option + "true; fi", true},
		{"conf/java.env", "if hasIPv6; then JVMFLAGS=" + option + "true; fi", true},
		{"bin/zkEnv.sh", "JVMFLAGS=" + option + "true", true},
		{"bin/zkServer.sh", `nohup "$JAVA" "` + option + `true" \`, true},
		{"bin/kafka-run-class.sh", "exec java " + option + "true", true},
	} {
		c, _ := loadInstallation(t, "", map[string]string{test.file: test.text})
		require.Equal(t, test.want, c.PreferIPv4, test)
		require.Empty(t, c.Unmet)
	}
}

func TestSecurityPropertiesAreObeyedOrUnmet(t *testing.T) {
	const disabled = "jdk.tls.disabledAlgorithms="
	load := func(lines, entries string) *Config {
		c, _ := loadInstallation(t, lines, map[string]string{"conf/java.env": "JVMFLAGS=-Djava.security.properties==security", "conf/security": entries})
		return c
	}
	c := load(withClientTLS, "networkaddress.cache.ttl=5\n"+
		disabled+"SSLv3, TLSv1, TLSv1.1, DTLSv1.0, RC4, DES, MD5withRSA, \\\n DH keySize < 1024, EC keySize < 224, 3DES_EDE_CBC, anon, NULL, "+
		"ECDH, TLS_RSA_*, rsa_pkcs1_sha1 usage HandshakeSignature, include jdk.disabled.namedCurves\n"+
		"jdk.certpath.disabledAlgorithms=MD2, MD5, SHA1 jdkCA & usage TLSServer, RSA keySize < 1024, DSA keySize < 1024\njdk.sasl.disabledMechanisms=")
	require.Empty(t, c.Unmet, "Java's own lists")
	require.Equal(t, "1.2", c.TLS.VersionMin)
	require.Empty(t, c.TLS.Ciphers)

	c = load(withClientTLS, disabled+"TLSv1, TLSv1.2")
	require.Empty(t, c.Unmet)
	require.Equal(t, []string{"1.3", "1.3"}, []string{c.TLS.VersionMin, c.ServerTLS.VersionMin})

	c = load(withClientTLS, disabled+"CBC, ECDHE_RSA")
	require.Empty(t, c.Unmet)
	require.ElementsMatch(t, []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256}, c.TLS.CipherSuites())

	for _, entry := range []string{disabled + "TLSv1.3", disabled + "AES_128_GCM", disabled + "x25519", disabled + "RSA keySize < 2048",
		"jdk.certpath.disabledAlgorithms=EC keySize < 384"} {
		require.Len(t, load(withClientTLS, entry).Unmet, 1, entry)
		require.Empty(t, load("", entry).Unmet, "without TLS: %s", entry)
	}
	require.Len(t, load("SASLAuthenticationProvider.superPassword=pw", "jdk.sasl.disabledMechanisms=PLAIN, DIGEST-MD5").Unmet, 1)
}

func TestOptionsInStartScriptsAreNamed(t *testing.T) {
	const login, java = "-Dzookeeper.sessionRequireClientSASLAuth=true", "#!/bin/sh\nnohup java "
	for _, test := range []struct {
		lines           string
		files           map[string]string
		warnings, unmet int
	}{
		{"", map[string]string{"bin/zkServer.sh": java + login}, 1, 1},
		{"", map[string]string{"bin/zkServer.sh": "\x7fELF", "bin/zkServer.sh.distrib": java + login}, 1, 1},
		{"", map[string]string{"bin/zkServer.sh": java, "bin/zkServer.sh.bak": java + login}, 0, 0},
		{"", map[string]string{"bin/zookeeper-server-start.sh": java + login}, 1, 1},
		{"", map[string]string{"bin/zkEnv.sh": "JVMFLAGS=-Dzookeeper.ssl.enabledProtocols=TLSv1.3"}, 1, 1},
		{"ssl.protocol=TLSv1.3", map[string]string{"bin/zkServer.sh": java + "-Dzookeeper.ssl.protocol=$P"}, 1, 0},
		{"", map[string]string{"bin/zkServer.sh": java + "-Dzookeeper.admin.enableServer=false -Dzookeeper.superUser=bob"}, 2, 0},
		{"", map[string]string{"bin/zkServer.sh": java + "-Dzookeeper.log.dir=$D\n  echo \"  -Dzookeeper.ssl.trustStore.location=/a.jks\"\n" +
			autocreateGuard + `  ZOO_DATADIR_AUTOCREATE="-Dzookeeper.datadir.autocreate=false"`}, 0, 0},
		{"", map[string]string{"bin/zkServer.sh": java + "\n" + autocreateGuard + autocreateFlag}, 0, 0},
		{"", map[string]string{"bin/zkServer.sh": java + "\n" + autocreateGuard + "fi\n" + autocreateFlag}, 1, 0},
	} {
		c, warnings := loadInstallation(t, test.lines, test.files)
		require.Len(t, warnings, test.warnings, test.files)
		require.Len(t, c.Unmet, test.unmet, test.files)
	}
}

// These are lines of ZooKeeper 3.10's zkServer.sh.
const (
	autocreateGuard = "if [[ -n $ZOO_DATADIR_AUTOCREATE_DISABLE ]]; then\n  if [[ ! -d $ZOO_DATADIR/version-2 ]]; then\n    exit 1\n  fi\n"
	autocreateFlag  = `  flags=("-Dzookeeper.datadir.autocreate=false" "${flags[@]}")`
)

func TestUnknownRestrictionsOfTLSStopATakeover(t *testing.T) {
	const forClients, revocation = "secureClientPort=2281\nssl.keyStore.location=a.pem\n", "-Dcom.sun.net.ssl.checkRevocation=true"
	for _, test := range []struct {
		lines, option string
		unmet         int
	}{
		{forClients, "", 0},
		{forClients + "ssl.pinned=x", "", 1},
		{forClients + "ssl.quorum.pinned=x", "", 1},
		{forClients + "zookeeper.ssl.pinned=x", "", 1},
		{forClients, "-Dzookeeper.ssl.pinned=x", 1},
		{forClients + "pinned=x", "-Dssl.pinned=x", 0},
		{"ssl.pinned=x", "-Dzookeeper.ssl.other=x", 0},
		{forClients, revocation, 1},
		{forClients + "ssl.crl=false", revocation, 0},
		{"", revocation, 0},
	} {
		c, _ := loadInstallation(t, test.lines, map[string]string{"conf/a.pem": "", "conf/java.env": "SERVER_JVMFLAGS=" + test.option})
		require.Len(t, c.Unmet, test.unmet, test)
	}
}

func TestEachRoleOfTLSHasItsStores(t *testing.T) {
	const shared = "secureClientPort=2281\nssl.keyStore.location=own\nssl.keyStore.password=first\nssl.trustStore.location=ca\n"
	files := map[string]string{"conf/own": "", "conf/ca": "", "conf/dials": "", "conf/clients": ""}
	stores := func(c *Certificates) []string {
		return []string{filepath.Base(c.Certificate), c.Password, filepath.Base(c.Trusted), c.TrustedPassword}
	}
	c, _ := loadInstallation(t, shared, files)
	require.Equal(t, stores(c.TLS.Accepting()), stores(c.TLS.Dialing()))

	c, _ = loadInstallation(t, shared+"ssl.client.keyStore.location=dials\nssl.server.trustStore.location=clients\n"+
		"ssl.server.trustStore.password=second", files)
	require.Equal(t, []string{"own", "first", "clients", "second"}, stores(c.TLS.Accepting()))
	require.Equal(t, []string{"dials", "", "ca", ""}, stores(c.TLS.Dialing()))
}

func TestALineThatZooKeeperIgnoresChoosesNoOtherAuthority(t *testing.T) {
	const lines = "secureClientPort=2281\nssl.trustStore.location=ca\nzookeeper.ssl.server.trustStore.location=other\n"
	files := map[string]string{"conf/own": "", "conf/ca": "", "conf/other": ""}
	for prefix, want := range map[string]string{"": "ca", "zookeeper.": "other"} { // with the prefix, ZooKeeper has no TLS
		c, _ := loadInstallation(t, lines+prefix+"ssl.keyStore.location=own", files)
		require.Equal(t, want, filepath.Base(c.TLS.Accepting().Trusted), prefix)
	}
}
