package config

import (
	"slices"
	"strconv"
	"strings"
)

// A value in a zoo.cfg can be taken at face value, or parsed exactly as ZooKeeper does.
// The code here makes sure that a zoo.cfg written for either interpretation still works
// (design note "The safer reading of a setting wins").

// securitySettings are the settings that decide who gets access, each with its safer value; "" stands for no value at all.
// If the two interpretations of a line differ, the safer one wins.
var securitySettings = map[string]string{
	"skipACL": "no", "allowSaslFailedClients": "false", "letAnySaslUserDoX": "", "superUser": "", "superUser.": "",
	"DigestAuthenticationProvider.superDigest": "", "SASLAuthenticationProvider.superPassword": "", x509SuperKey: "", x509SuperKey + ".": "",
	"sessionRequireClientSASLAuth": "true", "enforce.auth.enabled": "true", authToLocalKey: "",

	"admin.enableServer": "false", "admin.snapshot.enabled": "false", "admin.restore.enabled": "false", "admin.forceHttps": "true",
	"admin.needClientAuth": "true", "metricsProvider.ssl.need.client.auth": "true",

	"ssl.clientAuth": "need", "sslQuorum": "true", "portUnification": "false", "ssl.quorum.clientAuth": "need",
	"ssl.quorum.hostnameVerification": "true", "ssl.quorum.clientHostnameVerification": "true",
	"ssl.server.trustStore.location": "", "ssl.quorum.server.trustStore.location": "",
}

// classifySecurity reports whether a setting is one of securitySettings, and whether a value is its safer one.
func (k *zooKey) classifySecurity(value any) (isSecurity, safe bool) {
	safer, isSecurity := securitySettings[k.name]
	return isSecurity, isSecurity && value == k.rule.read(safer)
}

// yesNoSwitches are the switches for which earlier versions accepted "yes" and "no", in upper or lower case. Those
// versions also accepted "yes" and "no" for all switches with flagRule, although ZooKeeper refuses these words there.
var yesNoSwitches = []string{"enforceQuota", "extendedTypesEnabled", "readonlymode.enabled", "fips-mode", "skipACL", "allowSaslFailedClients",
	"connection_throttle_weight_enabled", "DigestAuthenticationProvider.enabled", "kerberos.removeHostFromPrincipal", "kerberos.removeRealmFromPrincipal"}

// readLine returns the value of a line in a file. That is the value that ZooKeeper reads, unless an earlier version of
// zabkeeper read the line differently, in which case the earlier reading wins. But if the key is one of
// securitySettings and ZooKeeper can read the line, the earlier reading wins only if it is the safer value.
func (k *zooKey) readLine(text string) any {
	theirs, word := k.rule.read(text), strings.ToLower(text)
	on, isSwitch := map[string]bool{"true": true, "yes": true, "false": false, "no": false}[word]
	number, err := strconv.ParseInt(text, 10, 64)
	var ours any
	switch {
	case k.name == "admin.enableServer":
		ours = word == "true"
	case word == "yes" && (k.name == "sslQuorum" || k.name == "portUnification"):
		// This is an exception: earlier versions read "yes" as off, although the operator asked for TLS. So ZooKeeper's
		// reading applies.
	case isSwitch && (k.rule.text == flagRule.text || slices.Contains(yesNoSwitches, k.name)):
		ours = on
	case theirs == nil && err == nil && k.effect.sets != "" && k.rule.what == isNumber: // the number is too large for Java
		ours = number
	}
	if isSecurity, safe := k.classifySecurity(ours); ours == nil || isSecurity && !safe && theirs != nil {
		return theirs
	}
	return ours
}

// addLine adds a line of a file, and warns if ZooKeeper reads it in another way.
func (z *zooCfg) addLine(name string, key *zooKey, p property) {
	value := key.readLine(p.value)
	switch theirs := key.rule.read(p.value); {
	case value == theirs, key.effect.needless != "":
	case theirs == nil && key.rule.strict:
		z.warn(p, "this server reads it as "+shownValue(value)+", but ZooKeeper does not start with it", key.rule.want)
	case theirs == nil:
		z.warn(p, "this server reads it as "+shownValue(value)+", but ZooKeeper uses the default", key.rule.want)
	default:
		z.warn(p, "this server reads it as "+shownValue(value)+", but ZooKeeper as "+shownValue(theirs), key.rule.want)
	}
	z.add(name, key, p, value)
}

// addPrefixed adds a zoo.cfg line whose key starts with "zookeeper.", the prefix for Java's command line. ZooKeeper
// ignores such lines. This method is called after all other lines have been added.
func (z *zooCfg) addPrefixed(name string, key *zooKey, p property) {
	value, fix := key.readLine(p.value), "write "+name
	before, written := z.values[name]
	written = written && !before.prefixed
	isSecurity, safe := key.classifySecurity(value)
	switch {
	case value == nil, key.effect.sets+key.effect.handledBy == "", name == "operators",
		strings.HasPrefix(name, serverLoginPrefix):
		z.warn(p, "ZooKeeper and this server ignore this key with the prefix in a file", fix)
	case written && !safe:
		z.warn(p, "the value without the prefix has precedence", "remove one")
	case isSecurity && !safe && value != key.rule.read(key.zooDefault) && !z.onlyPrefixedTLS(name), name == "admin.enableServer" && !safe:
		z.warn(p, "ignored, as in ZooKeeper, because it would give clients more access", "if you want that, "+fix)
	default:
		z.warn(p, "this server obeys it, but ZooKeeper ignores keys with this prefix in a file", fix)
		p.key = name
		z.add(name, key, p, value)
		v := z.values[name]
		v.prefixed = true
		z.values[name] = v
	}
}

// onlyPrefixedTLS reports whether name is a TLS key, and the key store is either unset or set only with the prefix
// "zookeeper.". ZooKeeper then finds no certificate and offers no TLS, so it has no safer interpretation of the key.
func (z *zooCfg) onlyPrefixedTLS(name string) bool {
	store, set := z.values["ssl.keyStore.location"]
	if strings.HasPrefix(name, "ssl.quorum.") {
		store, set = z.values["ssl.quorum.keyStore.location"]
	}
	return strings.HasPrefix(name, "ssl.") && (!set || store.prefixed)
}
