package config

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file makes sure that each variable for logins or TLS has an effect or a message.

// protection is something that keeps strangers out. Its value says what happens without it.
type protection string

const (
	protectsClientLogins protection = "clients need not log in"
	protectsServerLogins protection = "servers need not log in to each other"
	protectsClientTLS    protection = "clients cannot use TLS"
	protectsServerTLS    protection = "the servers do not use TLS between them"
)

// prerequisites are the settings without which the line that turns a protection on does not work.
var prerequisites = map[protection][]string{
	protectsClientLogins: {jaasKey + "=FILE"},
	protectsServerLogins: {logsInKey + "=true", answersLoginKey + "=true", jaasKey + "=FILE"},
	protectsClientTLS:    {"ssl.keyStore.location=FILE", "ssl.trustStore.location=FILE"},
	protectsServerTLS:    {"ssl.quorum.keyStore.location=FILE", "ssl.quorum.trustStore.location=FILE"},
}

// withPrerequisites returns a line that turns a protection on, and those that it needs.
func withPrerequisites(p property) string {
	return p.shown() + " (which needs " + strings.Join(prerequisites[protectionOf(p)], " and ") + ")"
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
var aboutProtection = regexp.MustCompile(`(?i)auth|sasl|ssl|tls|secure|fips|acl|user|password|unification`)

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

// checkProtection returns an error if a new server would lack a protection that a variable asks for. A server with data
// only warns: it has run like this, or it replaces a ZooKeeper that has, and whose ACLs it keeps.
func (ch *containerChoice) checkProtection(l *layout) error {
	inForce := ch.inForce(l)
	dropped := slices.Concat(l.droppedByZooCfg(inForce), ch.droppedAnonymousLogin(l, inForce))
	if len(dropped) > 0 && !l.hasAnyData {
		return dropped
	}
	l.Warnings = append(l.Warnings, dropped...)
	ch.warnBesideZooCfg(l, inForce)
	ch.warnOfLogins(l, inForce)
	l.warnOfNewServerLogins()
	if err := ch.checkOptionFiles(l); err != nil {
		return err
	}
	ch.warnOfUnknownProtections(l)
	return nil
}

// warnOnce warns of a variable, unless that has a warning already.
func (l *layout) warnOnce(name, what, fix string) {
	if !slices.ContainsFunc(l.Warnings, func(p Problem) bool { return p.File == "$"+name }) {
		l.Warnings.add("$"+name, 0, "", what, fix)
	}
}

// warnOfUnknownProtections warns of variables that look like an image's, but which none of the translations has read.
func (ch *containerChoice) warnOfUnknownProtections(l *layout) {
	for _, name := range slices.Sorted(maps.Keys(ch.values)) {
		value := ch.values[name]
		isConfluents := strings.HasPrefix(name, confluentPrefix) && aboutProtection.MatchString(name)
		isBitnamis := strings.HasPrefix(name, "ALLOW_EMPTY_PASSWORD") && !meansYes(value) && !ch.enablesAuth(l)
		if value != "" && !l.used[name] && (isConfluents || isBitnamis) {
			l.warnOnce(name, "unknown variable: it has no effect", "correct or remove it")
		}
	}
}

// generated returns the settings that the variables stand for. The file of each is its variable, as in $ZOO_PORT.
func (l *layout) generated() []property {
	all := parseProperties([]byte(l.Text))
	for i := range all {
		if line := all[i].line; line <= len(l.origins) {
			all[i].file = "$" + l.origins[line-1]
		}
	}
	return all
}

// droppedByZooCfg returns the variables that ask for a protection which the operator's zoo.cfg lacks.
func (l *layout) droppedByZooCfg(inForce settingsInForce) (dropped Problems) {
	if !l.hasZooCfg {
		return nil
	}
	for _, p := range l.generated() {
		if wanted := protectionOf(p); wanted != "" && !inForce.has(wanted) {
			dropped.add(p.file, 0, "", "it has no effect beside "+l.Own+", so "+string(wanted),
				"add "+withPrerequisites(p)+" to that file, or remove the variable")
		}
	}
	return dropped
}

// droppedAnonymousLogin reports an ALLOW_ANONYMOUS_LOGIN with which Bitnami's image refuses to start.
func (ch *containerChoice) droppedAnonymousLogin(l *layout, inForce settingsInForce) (dropped Problems) {
	name := anonymousLogin
	value := ch.values[name]
	if file := ch.values[name+"_FILE"]; file != "" {
		name += "_FILE"
		text, _ := ch.files.Read(file) // one that cannot be read allows nothing
		value = strings.TrimSpace(string(text))
	}
	value = strings.Trim(value, `"'`) // a list in YAML and docker's --env-file keep the quotes
	if ch.values[name] == "" || meansYes(value) || ch.enablesAuth(l) || inForce.has(protectsClientLogins) {
		return nil
	}
	fix := "set ZOO_ENABLE_AUTH=yes with " + strings.Join(clientUserVariables, " and ")
	if l.image != bitnamiImage || l.hasZooCfg {
		fix = "add the setting " + withPrerequisites(property{key: "sessionRequireClientSASLAuth", value: "true"})
	}
	dropped.add("$"+name, 0, "", "this alone does not keep anonymous clients out", fix+", or remove the variable")
	return dropped
}

func (ch *containerChoice) enablesAuth(l *layout) bool {
	return l.image == bitnamiImage && meansYes(ch.values[clientAuthSwitch])
}

// warnBesideZooCfg warns of the other variables for logins or TLS, unless the operator's zoo.cfg says the same.
func (ch *containerChoice) warnBesideZooCfg(l *layout, inForce settingsInForce) {
	if !l.hasZooCfg {
		return
	}
	names := slices.Concat(clientUserVariables, serverUserVariables)
	for _, p := range l.generated() {
		if aboutProtection.MatchString(p.key) && p.key != jaasKey && inForce[p.key] != p.value {
			names = append(names, strings.TrimPrefix(p.file, "$"))
		}
	}
	for _, name := range names {
		if ch.values[name] != "" {
			l.warnOnce(name, "it has no effect beside "+l.Own,
				"make sure that this file or its JAAS file has the setting")
		}
	}
}

// warnOfLogins warns where logins are stricter, or less strict, than the variables suggest.
func (ch *containerChoice) warnOfLogins(l *layout, inForce settingsInForce) {
	switch {
	case !ch.enablesAuth(l) || l.hasZooCfg:
	case inForce.has(protectsClientLogins):
		l.Warnings.add("$"+clientAuthSwitch, 0, "",
			"logins are mandatory: unlike Bitnami's image, this server refuses clients that do not log in",
			"make sure that every client has a user and a password")
	default:
		l.Warnings.add("$"+clientAuthSwitch, 0, "",
			"another variable makes logins optional, and this server does not close the root znode",
			"check the ACL of /")
	}
}

// warnOfNewServerLogins warns a replacement whose ZooKeepers probably run without the logins that its variables ask
// for. It is no error, because they may have a changed confluentTemplate, or may all be replaced together.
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

// checkOptionFiles reports variables such as JVMFLAGS_FILE. Reading them now could lock out the clients of an upgraded
// server. Bitnami's image does read that one, so ZooKeeper's data is no reason to start without its protections.
func (ch *containerChoice) checkOptionFiles(l *layout) error {
	for _, name := range slices.Sorted(maps.Keys(ch.values)) {
		base, isFile := strings.CutSuffix(name, "_FILE")
		hasOptions := slices.Contains(zooKeeperVariables, base) || slices.Contains(kafkaVariables, base)
		if !isFile || !hasOptions || ch.values[name] == "" {
			continue
		}
		problem := Problem{
			File: "$" + name,
			What: "the options in this file have no effect",
			Fix:  "move them to " + base,
		}
		if ch.mayProtect(ch.values[name], strings.Fields(ch.values[base])) {
			problem.What += ", not even those for logins or TLS"
			if !l.hasOwnData && (base == "JVMFLAGS" || !l.hasAnyData) {
				return Problems{problem}
			}
		}
		l.Warnings = append(l.Warnings, problem)
	}
	return nil
}

// mayProtect reports whether a file may have options for logins or TLS, other than those that the server gets anyway.
func (ch *containerChoice) mayProtect(file string, given []string) bool {
	text, err := ch.files.Read(file)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return slices.ContainsFunc(strings.Fields(string(text)), func(option string) bool {
		key, _, _ := strings.Cut(option, "=")
		return isSetting(key) && aboutProtection.MatchString(key) && !slices.Contains(given, option)
	})
}
