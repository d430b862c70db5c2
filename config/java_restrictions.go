package config

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// This file obeys the options of Java itself that restrict a server.

const (
	preferIPv4Key   = "java.net.preferIPv4Stack"
	securityFileKey = "java.security.properties"
)

func isJavaRestriction(p property) bool {
	return p.key == "-D"+preferIPv4Key && strings.EqualFold(p.value, "true") || p.key == "-D"+securityFileKey
}

// JavaRestrictions returns the names of Java's own options that restrict the server of a zoo.cfg.
func (l Launch) JavaRestrictions(zoocfg string) (names []string) {
	e := l.java(zoocfg)
	e.withoutStores = true
	all, _, _ := e.flags() // LoadZooCfg reports the mistakes
	for _, p := range systemProperties(all) {
		if isJavaRestriction(p) {
			names = append(names, p.key)
		}
	}
	slices.Sort(names)
	return names
}

// applyJavaRestrictions must be called once all settings for TLS and logins are known.
func (z *zooCfg) applyJavaRestrictions(read func(string) ([]byte, error)) {
	z.config.PreferIPv4 = strings.EqualFold(z.system[preferIPv4Key].value, "true")
	option := z.system[securityFileKey]
	if option.value == "" {
		return
	}
	file := jaasPath(option.value, z.system)
	text, err := read(file)
	if errors.Is(err, fs.ErrNotExist) {
		z.warn(option, "this file does not exist, so it restricts nothing, as in Java", "correct or remove the option")
	} else if err != nil {
		z.warn(option, "cannot check this file for restrictions of TLS and logins: "+err.Error(), "make it readable for the server's user")
	}
	entries := map[string]property{}
	for _, p := range parseProperties(text) {
		p.file = file
		entries[p.key] = p
	}
	// Each item of a list is reported by itself.
	items := func(key string) (list []property) {
		p := entries[key]
		for item := range strings.SplitSeq(entries[key].value, ",") {
			p.value = strings.Trim(item, "\" \t")
			list = append(list, p)
		}
		return list
	}
	for _, p := range items("jdk.tls.disabledAlgorithms") {
		z.disableInTLS(p)
	}
	for _, p := range items("jdk.certpath.disabledAlgorithms") {
		z.checkAlgorithm(p)
	}
	for _, p := range items("jdk.sasl.disabledMechanisms") {
		logins := &z.config.SASL
		if p.value == "DIGEST-MD5" && len(logins.Passwords()) > 0 || p.value == "GSSAPI" && logins.Keytab != "" {
			z.cannotObey(p, "this server would accept logins with this mechanism", "remove its users from the JAAS file")
		}
	}
	if p, set := entries["login.config.url.1"]; set && z.text(jaasKey) == "" {
		z.warn(p, "this server does not read that JAAS file", "write "+jaasKey+"=FILE in the zoo.cfg")
	}
}

// disableInTLS applies an item of jdk.tls.disabledAlgorithms to every use of TLS.
func (z *zooCfg) disableInTLS(item property) {
	c := z.config
	var remaining []string
	namesSuite := false
	for _, suite := range tls.CipherSuites() {
		switch isFor12 := slices.Contains(suite.SupportedVersions, tls.VersionTLS12); {
		case !isPartOfSuite(item.value, suite.Name):
			if isFor12 {
				remaining = append(remaining, suite.Name)
			}
		case !isFor12:
			z.cannotDisable(item) // the suites of TLS 1.3 cannot be chosen
			return
		default:
			namesSuite = true
		}
	}
	z.checkAlgorithm(item)
	names12 := strings.EqualFold(item.value, "TLSv1.2")
	for _, use := range []*Certificates{&c.TLS.Certificates, &c.ServerTLS.Certificates, &c.HTTPTLS.Certificates, &c.AdminTLS.Certificates} {
		if namesSuite && len(use.Ciphers) == 0 {
			use.Ciphers = slices.Clone(remaining)
		} else if namesSuite {
			use.Ciphers = slices.DeleteFunc(slices.Clone(use.Ciphers), func(name string) bool { return !slices.Contains(remaining, name) })
		}
		if names12 || namesSuite && len(use.Ciphers) == 0 {
			use.VersionMin = "1.3"
		}
	}
}

// isPartOfSuite reports whether an algorithm is a cipher suite, a pattern such as TLS_RSA_*, or a part of a suite such as CBC.
func isPartOfSuite(algorithm, suite string) bool {
	algorithm = strings.ToUpper(algorithm)
	if prefix, isPattern := strings.CutSuffix(algorithm, "*"); isPattern {
		return strings.HasPrefix(suite, prefix)
	}
	if slices.Contains([]string{"SHA1", "SHA-1", "HMACSHA1"}, algorithm) {
		algorithm = "SHA"
	}
	return algorithm != "" && strings.Contains("_"+suite+"_", "_"+algorithm+"_")
}

// acceptedAlgorithm matches Java's names for the versions, keys, groups and signatures that this server always accepts.
// Java's own lists have only others.
var acceptedAlgorithm = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)^(TLSv1\.3|RSA|RSASSA-PSS|EC|ECDSA|EdDSA|Ed25519|XDH|x25519\w*|secp(256|384|521)r1\w*|` +
		`SHA-?(256|384|512)(with(RSA|ECDSA))?|(rsa_pkcs1|rsa_pss_rsae|ecdsa_secp\w+)_sha(256|384|512))$`)
})

// keyBitsMin has the shortest keys that this server accepts.
var keyBitsMin = map[string]int{"RSA": 1024, "EC": 224}

// checkAlgorithm reports a disabled algorithm that this server accepts. An item may have a condition, as in "RSA keySize < 2048".
func (z *zooCfg) checkAlgorithm(item property) {
	words := strings.Fields(item.value)
	if len(words) == 0 || !acceptedAlgorithm().MatchString(words[0]) {
		return
	}
	if len(words) == 4 && words[1] == "keySize" && words[2] == "<" {
		if bits, err := strconv.Atoi(words[3]); err == nil && bits <= keyBitsMin[strings.ToUpper(words[0])] {
			return
		}
	}
	z.cannotDisable(item)
}

func (z *zooCfg) cannotDisable(item property) {
	c := z.config
	if c.TLS.Enabled() || c.ServerTLS.Enabled || c.ServerTLS.Unified || c.HTTPTLS.Address != "" || c.AdminTLS.Address != "" {
		z.cannotObey(item, "this server cannot turn that off in TLS", "remove it from the list, if the cluster can do without it")
	}
}
