package config

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// This file knows which settings turn on logins or TLS, and which of them a container has.

// protection is a login or TLS setting that keeps unauthenticated peers out. Its value describes what happens without
// it.
type protection string

const (
	protectsClientLogins protection = "clients need not log in"
	protectsServerLogins protection = "servers need not log in to each other"
	protectsClientTLS    protection = "clients cannot use TLS"
	protectsServerTLS    protection = "the servers do not use TLS between them"
)

// prerequisites lists the settings that each protection needs besides the line that turns it on.
var prerequisites = map[protection][]string{
	protectsClientLogins: {jaasKey + "=FILE"},
	protectsServerLogins: {logsInKey + "=true", answersLoginKey + "=true", jaasKey + "=FILE"},
	protectsClientTLS:    {"ssl.keyStore.location=FILE", "ssl.trustStore.location=FILE"},
	protectsServerTLS:    {"ssl.quorum.keyStore.location=FILE", "ssl.quorum.trustStore.location=FILE"},
}

// prerequisitesOf returns the other settings that are needed by line p, which turns a protection on.
func prerequisitesOf(p property) []string {
	needs := prerequisites[protectionOf(p)]
	if p.key == "enforce.auth.enabled" {
		return append([]string{"enforce.auth.schemes=SCHEMES"}, needs...)
	}
	return needs
}

// adviceToSet returns advice on how to set these zoo.cfg lines, and their prerequisites, in this layout: in the
// operator's zoo.cfg, or with the image's variables.
func (l *layout) adviceToSet(lines []property) string {
	var settings, needs []string
	for _, p := range lines {
		settings = append(settings, l.spelling(p))
		for _, line := range prerequisitesOf(p) {
			key, value, _ := strings.Cut(line, "=")
			if need := l.spelling(property{key: key, value: value}); !slices.Contains(needs, need) {
				needs = append(needs, need)
			}
		}
	}
	all := strings.Join(settings, " and ") + " (which needs " + strings.Join(needs, " and ") + ")"
	switch {
	case l.hasZooCfg:
		return "add " + all + " to " + l.Own
	case l.image == officialImage:
		return "add " + all + " to " + extraSettings
	}
	return "set " + all
}

// wordBoundary matches where a new word of a key begins, as in sessionRequireClientSASLAuth.
var wordBoundary = regexp.MustCompile(`([a-z])([A-Z])|(SASL)([A-Z])`)

// spelling returns a line of zoo.cfg in the form in which a layout accepts it.
func (l *layout) spelling(p property) string {
	name := strings.ReplaceAll(p.key, ".", "_")
	switch {
	case l.hasZooCfg || l.image == officialImage:
	case l.image == bitnamiImage:
		p.key = "ZOO_CFG_" + name
	default:
		p.key = confluentPrefix + strings.ToUpper(wordBoundary.ReplaceAllString(name, "$1${3}_$2$4"))
	}
	return p.shown()
}

// protectionOf returns the protection that a line of zoo.cfg turns on; "" for none.
func protectionOf(p property) protection {
	on := strings.EqualFold(p.value, "true")
	switch {
	case requiresLogin(p):
		return protectsClientLogins
	case p.key == requiresLoginKey && on:
		return protectsServerLogins
	case p.key == "secureClientPort", p.key == "client.portUnification" && on:
		return protectsClientTLS
	case p.key == "sslQuorum" && on:
		return protectsServerTLS
	}
	return ""
}

// aboutProtection matches the names of variables and settings that concern logins or TLS.
var aboutProtection = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)auth|sasl|ssl|tls|secure|fips|acl|user|password|unification`)
})

// settingsInForce has the values that the server will get, by their keys in zoo.cfg.
type settingsInForce map[string]string

func (s settingsInForce) has(wanted protection) bool {
	for key, value := range s {
		if protectionOf(property{key: key, value: value}) == wanted {
			return true
		}
	}
	return false
}

// lacking returns those of the given lines that turn on a protection which is missing from the settings in force. It
// returns at most one line per protection.
func (s settingsInForce) lacking(lines []property) (lost []property) {
	for _, p := range lines {
		wanted := protectionOf(p)
		isListed := slices.ContainsFunc(lost, func(other property) bool { return protectionOf(other) == wanted })
		if wanted != "" && !s.has(wanted) && !isListed {
			lost = append(lost, p)
		}
	}
	return lost
}

// inForce returns the settings of a layout, with those on Java's command line.
func (ch *containerChoice) inForce(l *layout) settingsInForce {
	java := javaEnvironment{zoocfg: path.Join(l.Data, l.File), read: ch.files.Read, withoutStores: true}
	if l.Own != "" {
		java.zoocfg = l.Own
	}
	java.lookUp = func(name string) (string, bool) {
		value, set := ch.values[name]
		return value, set
	}
	options, _, _ := java.flags() // LoadZooCfg reports the problems
	all := settingsInForce{}
	for _, p := range options {
		name, prefixed := strings.CutPrefix(p.key, "-D"+flagPrefix)
		if key := zooKeyNamed(name); prefixed && key != nil && key.readFrom == inFileOrFlag {
			all[name] = p.value
		}
	}
	for _, p := range parseProperties(l.settings) {
		all[p.key] = p.value
	}
	return all
}

// generated returns the settings that were generated from the variables. In each of them, the field 'file' names the
// variable, as in $ZOO_PORT.
func (l *layout) generated() []property {
	all := parseProperties([]byte(l.Text))
	for i := range all {
		if line := all[i].line; line <= len(l.origins) {
			all[i].file = "$" + l.origins[line-1]
		}
	}
	return all
}

func (ch *containerChoice) enablesAuth(l *layout) bool {
	return l.image == bitnamiImage && meansYes(ch.values[clientAuthSwitch])
}

// warnOfLogins warns that ZOO_ENABLE_AUTH has another effect than in Bitnami's image: either this server refuses
// clients that do not log in, or another variable makes logins optional and the root znode is not protected.
func (ch *containerChoice) warnOfLogins(l *layout) {
	switch {
	case !ch.enablesAuth(l) || l.hasZooCfg:
	case ch.inForce(l).has(protectsClientLogins):
		l.Warnings.add("$"+clientAuthSwitch, 0, "",
			"logins are mandatory: unlike Bitnami's image, this server refuses clients that do not log in",
			"make sure that every client has a user and a password")
	default:
		l.Warnings.add("$"+clientAuthSwitch, 0, "",
			"another variable makes logins optional, and this server does not close the root znode",
			"check the ACL of /")
	}
}

// warnOfNewServerLogins warns if this server replaces a member of a Confluent ensemble, and its variables ask for
// logins between servers. Confluent's image ignores those variables, so the other ZooKeepers probably run without
// logins. It is only a warning, because the ensemble may use a modified confluentTemplate, or may be replaced all at
// once.
func (l *layout) warnOfNewServerLogins() {
	replacesMember := l.hasAnyData && !l.hasOwnData && serverLine.Match(l.settings)
	if l.image != confluentImage || !replacesMember {
		return
	}
	for _, p := range l.generated() {
		if p.key == logsInKey && strings.EqualFold(p.value, "true") {
			l.Warnings.add(p.file, 0, "",
				"Confluent's image ignores this variable, and this server cannot join ZooKeepers that do not log in",
				"if it finds no leader, remove the ZOOKEEPER_QUORUM_AUTH variables until all servers are replaced, "+
					"and then see docs/operate/security.md#logins-between-servers")
		}
	}
}
