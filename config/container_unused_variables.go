package config

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// This file lists the variables that have no effect.

const removeVariable = "; to ignore it, remove the variable"

// unusedVariables returns one entry for each variable that has no effect. The entry replaces any warning that the
// translation to a zoo.cfg has produced for the same variable.
func (ch *containerChoice) unusedVariables(l *layout, inForce settingsInForce) (list unusedList) {
	all := slices.Concat( // the more important ones first
		l.protectionsBesideZooCfg(inForce),
		ch.unusedAnonymousLogin(l, inForce),
		ch.unusedOptionFiles(),
		ch.variablesOfOtherImages(l, inForce),
		ch.variablesBesideZooCfg(l, inForce),
		ch.unknownProtections(l),
		ch.unusedServerCount(l),
		ch.unusedDataDirectory(l),
	)
	for _, u := range all {
		if !slices.ContainsFunc(list, func(listed unused) bool { return listed.File == u.File }) {
			list = append(list, u)
			l.Warnings = slices.DeleteFunc(l.Warnings, func(p Problem) bool { return p.File == u.File })
		}
	}
	return list
}

// protectionsBesideZooCfg returns the variables that ask for a protection which the operator's zoo.cfg lacks.
func (l *layout) protectionsBesideZooCfg(inForce settingsInForce) (list unusedList) {
	if !l.hasZooCfg {
		return nil
	}
	for _, p := range inForce.lacking(l.generated()) {
		list.add(unusedProtectionVariable, switchOf(p), "it has no effect beside "+l.Own+", so "+string(protectionOf(p)),
			"to use it, "+l.adviceToSet([]property{p})+removeVariable)
	}
	return list
}

// switchOf returns the variable that has turned on the protection in a generated line.
func switchOf(p property) string {
	if p.file == "$ZOO_TLS_PORT_NUMBER" {
		return "$ZOO_TLS_CLIENT_ENABLE"
	}
	return p.file
}

// unusedAnonymousLogin reports an ALLOW_ANONYMOUS_LOGIN that forbids anonymous clients while no logins are enabled.
// Bitnami's image refuses to start in that case.
func (ch *containerChoice) unusedAnonymousLogin(l *layout, inForce settingsInForce) (list unusedList) {
	name := anonymousLogin
	value := ch.values[name]
	if file := ch.values[name+"_FILE"]; file != "" {
		name += "_FILE"
		text, _ := ch.files.Read(file) // an unreadable file counts as "no"
		value = strings.TrimSpace(string(text))
	}
	value = strings.Trim(value, `"'`) // a list in YAML and docker's --env-file keep the quotes
	if ch.values[name] == "" || meansYes(value) || ch.enablesAuth(l) || inForce.has(protectsClientLogins) {
		return nil
	}
	use := "set ZOO_ENABLE_AUTH=yes with " + strings.Join(clientUserVariables, " and ")
	if l.image != bitnamiImage || l.hasZooCfg {
		use = l.adviceToSet([]property{{key: "sessionRequireClientSASLAuth", value: "true"}})
	}
	list.add(unusedProtectionVariable, "$"+name, "this alone does not keep anonymous clients out",
		"to do that, "+use+removeVariable)
	return list
}

// unusedOptionFiles reports variables such as JVMFLAGS_FILE, which Bitnami's image reads. This server does not read
// them. Earlier versions did not either, so obeying them after an upgrade could lock out clients.
func (ch *containerChoice) unusedOptionFiles() (list unusedList) {
	const what = "the options in this file have no effect"
	for _, name := range slices.Sorted(maps.Keys(ch.values)) {
		base, isFile := strings.CutSuffix(name, "_FILE")
		hasOptions := slices.Contains(zooKeeperVariables, base) || slices.Contains(kafkaVariables, base)
		switch {
		case !isFile || !hasOptions || ch.values[name] == "":
		case ch.mayProtect(ch.values[name], strings.Fields(ch.values[base])):
			list.add(unusedProtectionVariable, "$"+name, what+", not even those for logins or TLS",
				"to use it, move them to "+base+removeVariable)
		default:
			list.add(unusedSetting, "$"+name, what, "move them to "+base)
		}
	}
	return list
}

// mayProtect reports whether a file may have options for logins or TLS, other than those that the server gets anyway.
func (ch *containerChoice) mayProtect(file string, given []string) bool {
	text, err := ch.files.Read(file)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return slices.ContainsFunc(strings.Fields(string(text)), func(option string) bool {
		key, _, _ := strings.Cut(option, "=")
		return isSetting(key) && aboutProtection().MatchString(key) && !slices.Contains(given, option)
	})
}

// securityVariable matches the variables, with their values, that ask for logins or encryption.
var securityVariable = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(ZOO_(ENABLE_(QUORUM_)?AUTH|TLS_\w+_ENABLE)|ZOOKEEPER_SSL_QUORUM)=(?i:yes|true|1)$|` +
		`^ZOOKEEPER_SECURE_CLIENT_PORT=|(?i:server_?require_?sasl=true)|` +
		`(?i:(require_?client_?sasl_?auth|enforce[._]auth[._]enabled|sslQuorum)=true|secureClientPort=)`)
})

// variablesOfOtherImages reports the variables that only another image obeys.
func (ch *containerChoice) variablesOfOtherImages(l *layout, inForce settingsInForce) (list unusedList) {
	for _, name := range ch.ignoredBy(l) {
		var lost []property
		if securityVariable().MatchString(name + "=" + ch.values[name]) {
			lost = inForce.lacking(ch.linesOf(name))
		}
		if len(lost) == 0 {
			list.add(unusedSetting, "$"+name,
				"this variable belongs to another image than "+l.image.name+", and has no effect", "remove it")
			continue
		}
		list.add(unusedProtectionVariable, "$"+name,
			"it is written for another image, but this container takes the place of "+l.image.name+", with its data in "+l.data,
			"to use it, "+l.adviceToSet(lost)+removeVariable)
	}
	return list
}

// linesOf returns the lines of zoo.cfg that a variable stands for in any image.
func (ch *containerChoice) linesOf(name string) (lines []property) {
	for _, img := range images {
		for _, p := range ch.layout(img, img).generated() {
			if switchOf(p) == "$"+name {
				lines = append(lines, p)
			}
		}
	}
	return lines
}

// variablesBesideZooCfg reports the variables that the operator's zoo.cfg overrules. A variable is not reported if that
// file has the same value.
func (ch *containerChoice) variablesBesideZooCfg(l *layout, inForce settingsInForce) (list unusedList) {
	if !l.hasZooCfg {
		return nil
	}
	what := "it has no effect beside " + l.Own
	for _, p := range l.generated() {
		if ch.values[strings.TrimPrefix(p.file, "$")] != "" && l.overrules(p, inForce) {
			list.add(unusedSetting, p.file, what, "move the setting to that file, or remove the variable")
		}
	}
	for _, name := range slices.Concat(clientUserVariables, serverUserVariables) {
		if ch.values[name] != "" {
			list.add(unusedSetting, "$"+name, what, "make sure that its JAAS file has the users")
		}
	}
	return list
}

// overrules reports whether the operator's zoo.cfg overrides line p, which was generated from one of the operator's
// variables.
func (l *layout) overrules(p property, inForce settingsInForce) bool {
	switch {
	case p.key == jaasKey, p.file == "$"+adminDefault:
		return false
	// The image itself sets ZOO_DATA_DIR to the default directory, so that value is not the operator's choice.
	case p.key == "dataDir":
		return p.value != officialImage.data && path.Clean(p.value) != l.data
	case p.key == "dataLogDir":
		return path.Clean(p.value) != cmp.Or(l.log, l.data)
	}
	return inForce[p.key] != p.value
}

// unknownProtections reports variables that look like an image's, but which none of the translations has read.
func (ch *containerChoice) unknownProtections(l *layout) (list unusedList) {
	for _, name := range slices.Sorted(maps.Keys(ch.values)) {
		value := ch.values[name]
		isConfluents := strings.HasPrefix(name, confluentPrefix) && aboutProtection().MatchString(name)
		isBitnamis := strings.HasPrefix(name, "ALLOW_EMPTY_PASSWORD") && !meansYes(value) && !ch.enablesAuth(l)
		if value != "" && !l.used[name] && (isConfluents || isBitnamis) {
			list.add(unusedSetting, "$"+name, "unknown variable: it has no effect", "correct or remove it")
		}
	}
	return list
}

// unusedServerCount reports SERVER_COUNT, from which Debezium's image writes its server lines, if it asks for several
// servers but the settings have fewer than two server lines.
func (ch *containerChoice) unusedServerCount(l *layout) (list unusedList) {
	// A value that is not a number is not meant for Debezium's image, and counts as 0.
	count, _ := strconv.Atoi(ch.values["SERVER_COUNT"])
	if count > 1 && len(serverLine.FindAll(l.settings, 2)) < 2 {
		list.add(unusedSetting, "$SERVER_COUNT", "it has no effect, so each server runs ALONE, with a tree of its own",
			"list the servers in ZOO_SERVERS, or in your zoo.cfg if you have one")
	}
	return list
}

// unusedDataDirectory reports a ZOO_DATA_DIR that the server does not use, because it has another image's directories.
// The image itself sets the variable to the default directory, so that value is not the operator's choice.
func (ch *containerChoice) unusedDataDirectory(l *layout) (list unusedList) {
	dir := ch.values["ZOO_DATA_DIR"]
	if dir == "" || l.hasZooCfg || path.Clean(dir) == officialImage.data || path.Clean(dir) == path.Clean(l.data) {
		return nil
	}
	list.add(unusedSetting, "$ZOO_DATA_DIR", "it has no effect in place of "+l.image.name+", so the data is in "+l.data,
		"make sure that a volume is mounted there, and remove the variable")
	return list
}
