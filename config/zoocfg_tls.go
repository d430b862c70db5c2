package config

import (
	"cmp"
	"crypto/tls"
	"net"
	"slices"
	"strconv"
	"strings"
)

// finishTLS handles the keys for TLS that need more than a value.
func (z *zooCfg) finishTLS(read func(string) ([]byte, error)) {
	clientTLS := &z.config.TLS
	if port := z.values["secureClientPort"]; port.key != nil {
		if !isPortNumber(port.value, 1) {
			z.problem(port.property, "not a port", "write a number from 1 to 65535")
			return
		}
		clientTLS.Address = net.JoinHostPort(strings.Trim(z.text("secureClientPortAddress"), "[]"), port.value)
	} else if at := z.values["secureClientPortAddress"]; at.value != "" {
		z.problem(at.property, "secureClientPortAddress without secureClientPort", "set secureClientPort")
	}
	if r := z.own(); r != nil && r.securePort > 0 {
		clientTLS.Address = net.JoinHostPort(r.secureHost, strconv.Itoa(int(r.securePort)))
	}
	if clientTLS.Address != "" && clientTLS.Certificate == "" && z.hasPlainPort() {
		port := z.values["secureClientPort"].property
		z.warnings.add(cmp.Or(port.file, z.file), port.line, "secureClientPort", "this port stays closed, because there is no certificate for clients",
			"write ssl.keyStore.location=FILE")
		clientTLS.Address = ""
	}
	if clientTLS.Unified && clientTLS.Address == "" && clientTLS.Certificate == "" {
		z.warn(z.values["client.portUnification"].property, "no effect without a certificate", "write ssl.keyStore.location=FILE")
		clientTLS.Unified, clientTLS.UnifiedIgnored = false, true
	}
	if len(z.table.Rows) == 0 { // there are no other servers
		z.config.ServerTLS.Enabled, z.config.ServerTLS.Unified = false, false
	}
	z.protocols(&clientTLS.Certificates, "ssl.", clientTLS.Enabled())
	z.protocols(&z.config.ServerTLS.Certificates, "ssl.quorum.", z.config.ServerTLS.Enabled || z.config.ServerTLS.Unified)
	if clientTLS.Enabled() && clientTLS.Clients != "none" {
		z.config.X509.Enabled = true // as ZooKeeper's default ssl.authProvider does
	}
	clientTLS.CheckHosts = z.isOn("ssl.hostnameVerification") && z.isOn("ssl.clientHostnameVerification")
	z.checkTLSProvider()
	z.config.ServerTLS.ByAddress = z.config.ServerTLS.Enabled || z.config.ServerTLS.Unified
	z.config.ServerTLS.VerifyHost = z.isOn("ssl.quorum.hostnameVerification")
	z.config.ServerTLS.CheckHosts = z.config.ServerTLS.VerifyHost && z.isOn("ssl.quorum.clientHostnameVerification")
	if clientTLS.Enabled() && z.verifiesClients() {
		z.defaultTrust(&clientTLS.Certificates, read)
	}
	if s := &z.config.ServerTLS; s.Enabled || s.Unified {
		z.defaultTrust(&s.Certificates, read)
	}
	z.checkRevocation()
	z.checkUnknownTLSKeys()
	locate(z.file, clientTLS.paths(), clientTLS.rolePaths(), z.config.ServerTLS.paths(), z.config.ServerTLS.rolePaths())
}

// checkTLSProvider reports a Java class that decides which certificates may log in.
func (z *zooCfg) checkTLSProvider() {
	provider := z.values["ssl.authProvider"]
	if provider.value == "" || provider.value == "x509" {
		return
	}
	const what = "this server cannot run that provider, so every trusted certificate gets an identity of scheme x509"
	const fix = "trust only the certificates that may log in, and remove this setting"
	if z.config.TLS.Enabled() && !provider.prefixed {
		z.cannotObey(provider.property, what, fix)
	} else {
		z.warn(provider.property, what, fix)
	}
}

// prefixesInUse returns the prefixes of the keys whose TLS is on.
func (z *zooCfg) prefixesInUse() (prefixes []string) {
	if z.config.TLS.Enabled() {
		prefixes = append(prefixes, "ssl.")
	}
	if s := &z.config.ServerTLS; s.Enabled || s.Unified {
		prefixes = append(prefixes, "ssl.quorum.")
	}
	return prefixes
}

// javaRevocationKey is Java's own switch for revocation lists. ZooKeeper 3.10 takes it as the default of ssl.crl.
const javaRevocationKey = "com.sun.net.ssl.checkRevocation"

func (z *zooCfg) checkRevocation() {
	p := z.system[javaRevocationKey]
	if !strings.EqualFold(p.value, "true") {
		return
	}
	const what = "this server does not check whether certificates were revoked"
	if slices.ContainsFunc(z.prefixesInUse(), func(prefix string) bool { return z.values[prefix+"crl"].key == nil }) {
		z.cannotObey(p, what, "if a certificate was revoked, replace the CA, as docs/operate/certificates.md explains; then remove the option")
	} else {
		z.warn(p, "no effect: "+what, "if a key has leaked, replace the CA; see docs/operate/certificates.md")
	}
}

// isTLSKey reports whether a key, with or without flagPrefix, is below "ssl.".
func isTLSKey(key string) bool { return strings.HasPrefix(strings.TrimPrefix(key, flagPrefix), "ssl.") }

// checkUnknownTLSKeys stops a takeover, because a later ZooKeeper may refuse clients by a key that this server does not know.
func (z *zooCfg) checkUnknownTLSKeys() {
	if len(z.prefixesInUse()) == 0 {
		return
	}
	for _, p := range z.unknownTLSKeys {
		z.config.Unmet.add(p.file, p.line, p.shown(), "this server does not know this key, which may restrict who connects",
			"correct it, or remove it if ZooKeeper does not need it")
	}
}

// verifiesClients reports whether the trust store for clients may be used. The ports for HTTPS can share it.
func (z *zooCfg) verifiesClients() bool {
	return z.config.TLS.Clients != "none" || z.isOn("admin.needClientAuth") || z.text("metricsProvider.httpsPort") != ""
}

// defaultTrust applies the JVM's own trust store to certificates that have none.
func (z *zooCfg) defaultTrust(c *Certificates, read func(string) ([]byte, error)) {
	if c.Trusted == "" {
		z.needsJavaTrust = true
		z.warnings = append(z.warnings, z.system.defaultTrust(c, read)...)
	}
}

// hasPlainPort reports whether clients can connect without TLS.
func (z *zooCfg) hasPlainPort() bool {
	if r := z.own(); r != nil && r.ClientPort > 0 {
		return true
	}
	return z.text("clientPort") != ""
}

// protocols sets the versions of TLS and the cipher suites. The argument 'used' says whether the TLS that these
// settings are for is turned on.
func (z *zooCfg) protocols(c *Certificates, prefix string, used bool) {
	enabled := z.values[prefix+"enabledProtocols"]
	if enabled.key == nil {
		enabled = z.values[prefix+"protocol"]
	}
	var versions []string
	for v := range strings.SplitSeq(enabled.value, ",") {
		versions = append(versions, strings.TrimSpace(v))
	}
	if slices.ContainsFunc(versions, func(v string) bool { return v == "TLSv1" || v == "TLSv1.1" || strings.HasPrefix(v, "SSL") }) {
		z.warn(enabled.property, "this server refuses versions of TLS before 1.2", "remove the old ones")
	} else if slices.Contains(versions, "TLSv1.3") && !slices.Contains(versions, "TLSv1.2") {
		c.VersionMin = "1.3"
	}
	if suites := z.values[prefix+"ciphersuites"]; suites.value != "" {
		z.ciphers(c, suites.property, used)
	}
}

// ciphers takes over the cipher suites that are still considered secure.
func (z *zooCfg) ciphers(c *Certificates, p property, used bool) {
	known := tls.CipherSuites()
	var weak []string
	found := false
	for name := range strings.SplitSeq(p.value, ",") {
		name = strings.TrimSpace(name)
		i := slices.IndexFunc(known, func(s *tls.CipherSuite) bool { return s.Name == name })
		switch {
		case i < 0 && name != "":
			weak = append(weak, name)
		case i >= 0 && slices.Contains(known[i].SupportedVersions, tls.VersionTLS12):
			c.Ciphers = append(c.Ciphers, name)
			found = true
		case i >= 0: // for TLS 1.3, where suites cannot be chosen
			found = true
		}
	}
	p.value = strings.Join(weak, ",")
	switch {
	case !found && !used:
		z.warn(p, "no secure cipher suite", "write one such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 before you turn TLS on")
	case !found:
		z.problem(p, "no secure cipher suite", "write one such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256")
	case len(c.Ciphers) == 0:
		c.VersionMin = "1.3"
	}
	if found && len(weak) > 0 {
		z.warn(p, "these cipher suites are too weak, and the server does not use them", "remove them")
	}
}
