package config

import (
	"bytes"
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strconv"
)

// This file reports the settings of a replaced image that the server does not read.

const (
	fileIsUnread       = "the server does not read this file"
	protectionIsUnread = fileIsUnread + ", so its settings for logins or TLS do NOT apply"
	moveToVariables    = "move its settings to the container's variables"
)

// confluentTemplate is the file from which Confluent's image writes its settings. Operators replace it to set keys for
// which that image has no variable, such as those that require logins.
const confluentTemplate = "/etc/confluent/docker/zookeeper.properties.template"

// findSettings returns the files with this name in the place of Debezium's image or of wurstmeister's. If the server
// reads no zoo.cfg at all, it also returns any that is mounted.
func (ch *containerChoice) findSettings(l *layout, name string) []string {
	files := []string{"/zookeeper/conf/" + name}
	inOpt, _ := fs.Glob(ch.files.Root, "opt/zookeeper*/conf/"+name) // the pattern is valid
	for _, file := range inOpt {
		files = append(files, "/"+file)
	}
	if !l.hasZooCfg {
		files = append(files, ch.inMounts(name)...)
	}
	return ch.operatorsFiles(l, files)
}

// inMounts returns where a file with this name would be if it, or its directory, were mounted.
func (ch *containerChoice) inMounts(name string) (files []string) {
	for _, point := range mountPoints(ch.files.Root) {
		if path.Base(point) == name {
			point = path.Dir(point)
		}
		files = append(files, path.Join(point, name))
	}
	return files
}

// operatorsFiles returns those of the files that exist, except in the directory where the server writes its own.
func (ch *containerChoice) operatorsFiles(l *layout, files []string) []string {
	slices.Sort(files)
	return slices.DeleteFunc(slices.Compact(files), func(file string) bool {
		info, err := fs.Stat(ch.files.Root, belowRoot(file))
		return err != nil || !info.Mode().IsRegular() || path.Dir(file) == l.Data
	})
}

// unreadZooCfgs reports each zoo.cfg that the operator has provided in vain, also under another name.
func (ch *containerChoice) unreadZooCfgs(l *layout) (unread Problems) {
	namedForScript := path.Join("/", ch.scriptDirectory(l), cmp.Or(ch.values["ZOOCFG"], "zoo.cfg"))
	files := append(ch.findSettings(l, "zoo.cfg"), namedForScript, confluentTemplate)
	for _, file := range ch.operatorsFiles(l, files) {
		text, _ := ch.files.Read(file) // one that cannot be read gets the warning, too
		if bytes.HasPrefix(text, []byte(generatedNote)) || bytes.Equal(text, l.settings) {
			continue
		}
		what := fileIsUnread
		if asksForProtection(text) {
			what = protectionIsUnread
		}
		unread.add(file, 0, "", what, l.adviceToRead(file))
	}
	return unread
}

// scriptDirectory returns where ZooKeeper's start script looks for its files.
func (ch *containerChoice) scriptDirectory(l *layout) string {
	return path.Clean(cmp.Or(ch.values["ZOOCFGDIR"], path.Dir(l.Own)))
}

// adviceToRead says how the settings of a zoo.cfg take effect. Only the official image has ZOO_CONF_DIR, and data ties
// a server to its image.
func (l *layout) adviceToRead(zoocfg string) string {
	switch {
	case path.Base(zoocfg) == "zoo.cfg" && (l.image == officialImage || !l.hasAnyData):
		return "to use it, set ZOO_CONF_DIR=" + path.Dir(zoocfg)
	case l.Own != "" && zoocfg != confluentTemplate:
		return "to use it, mount it at " + l.Own
	}
	return moveToVariables
}

// unreadProtections reports the other files of ZooKeeper and its start script, if they turn on logins or TLS.
func (ch *containerChoice) unreadProtections(l *layout) (unread Problems) {
	files := slices.Concat(
		ch.findSettings(l, "zookeeper.properties"),
		ch.findSettings(l, "zoo_sample.cfg"), // Bitnami's image begins with a copy of it
	)
	for _, name := range shellFiles {
		for _, file := range ch.findSettings(l, name) {
			if path.Dir(file) != ch.scriptDirectory(l) {
				files = append(files, file)
			}
		}
	}
	for _, file := range files {
		text, _ := ch.files.Read(file) // nothing is known of one that cannot be read
		if asksForProtection(text) && !bytes.HasPrefix(text, []byte(generatedNote)) {
			unread.add(file, 0, "", protectionIsUnread, moveToVariables)
		}
	}
	return unread
}

// unreadZkEnvs reports the settings in each mounted zkEnv.sh, except in the one that readZkEnv reports.
func (ch *containerChoice) unreadZkEnvs(l *layout) (unread Problems) {
	conf := ch.scriptDirectory(l)
	for _, file := range ch.operatorsFiles(l, ch.inMounts("zkEnv.sh")) {
		if file == zkEnvFile(ch.values["ZOOBINDIR"], conf) {
			continue
		}
		options, err := zkEnvSettings(file, conf, ch.files.Read)
		if err != nil {
			unread.add(file, 0, "", fileIsUnread, moveToVariables)
		}
		for _, p := range options {
			unread.add(p.file, p.line, p.key, "the server does not run zkEnv.sh, so this option does NOT apply",
				"move it to the container's variable for Java's options")
		}
	}
	return unread
}

// asksForProtection reports whether a file turns on logins or TLS, with a setting or with an option for Java.
func asksForProtection(text []byte) bool {
	for _, option := range apparentOptions("", text) { // a script's quotes and line breaks mislead parseProperties
		if securityVariable.MatchString(option.key + "=" + option.value) {
			return true
		}
	}
	return slices.ContainsFunc(parseProperties(text), func(p property) bool {
		return protectionOf(p) != "" || securityVariable.MatchString(p.value)
	})
}

// unreadServerCount reports the variable from which Debezium's image writes its server lines, if there are none.
func (ch *containerChoice) unreadServerCount(l *layout) (unread Problems) {
	count, _ := strconv.Atoi(ch.values["SERVER_COUNT"]) // anything else is not meant for that image
	if count > 1 && len(serverLine.FindAll(l.settings, 2)) < 2 {
		unread.add("$SERVER_COUNT", 0, "", "it has no effect, so each server runs ALONE, with a tree of its own",
			"list the servers in ZOO_SERVERS, or in your zoo.cfg if you have one")
	}
	return unread
}
