package config

import (
	"bytes"
	"cmp"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// This file lists the files of a replaced image that the server does not read.

const (
	fileIsUnread       = "the server does not read this file"
	protectionIsUnread = fileIsUnread + ", so its settings for logins or TLS do NOT apply"
	moveToVariables    = "move its settings to the container's variables"
)

// otherSettings are settings files that are reported only if they turn on logins or TLS, because many mounts contain
// unused copies of them. zoo_sample.cfg is included because Bitnami's image starts from a copy of it.
var otherSettings = []string{"zookeeper.properties", "zoo_sample.cfg"}

// confluentTemplate is the file from which Confluent's image writes its settings. Operators replace it to set keys for
// which that image has no variable, such as those that require logins.
const confluentTemplate = "/etc/confluent/docker/zookeeper.properties.template"

func (ch *containerChoice) unusedFiles(l *layout, inForce settingsInForce) unusedList {
	list := slices.Concat(ch.unreadZooCfgs(l, inForce), ch.unreadProtections(l, inForce), ch.unreadZkEnvs(l, inForce))
	return slices.DeleteFunc(list, func(u unused) bool { return ch.ignores(u.File) })
}

// withoutOtherMounts returns the file system that a server with its own data may search. It hides every mount except
// those that hold the data, and those whose path suggests an image's settings.
func (ch *containerChoice) withoutOtherMounts(l *layout) fs.FS {
	if ch.files.Root == noFiles {
		return noFiles
	}
	names := slices.Concat([]string{"conf", "zoo.cfg", "zkEnv.sh"}, otherSettings, shellFiles)
	isNeeded := func(point string) bool {
		return zpath.Within(l.data, point) ||
			slices.Contains(names, path.Base(point)) ||
			zpath.Within(point, path.Dir(confluentTemplate)) ||
			l.Own != "" && zpath.Within(point, ch.scriptDirectory(l))
	}
	return &partialFS{root: ch.files.Root, hidden: slices.DeleteFunc(mountPoints(ch.files.Root), isNeeded)}
}

// findSettings returns the files with this name in the settings directories of Debezium's and wurstmeister's images. If
// the server reads no zoo.cfg at all, it also returns such files in any mount.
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

// operatorsFiles returns those of the given paths that are regular files. It leaves out those in l.Data, because the
// server writes its generated settings there.
func (ch *containerChoice) operatorsFiles(l *layout, files []string) []string {
	slices.Sort(files)
	return slices.DeleteFunc(slices.Compact(files), func(file string) bool {
		info, err := fs.Stat(ch.files.Root, belowRoot(file))
		return err != nil || !info.Mode().IsRegular() || path.Dir(file) == l.Data
	})
}

// unreadZooCfgs reports each zoo.cfg that the operator has provided but the server does not read, including one under
// another name.
func (ch *containerChoice) unreadZooCfgs(l *layout, inForce settingsInForce) (list unusedList) {
	namedForScript := path.Join("/", ch.scriptDirectory(l), cmp.Or(ch.values["ZOOCFG"], "zoo.cfg"))
	files := append(ch.findSettings(l, "zoo.cfg"), namedForScript, confluentTemplate)
	for _, file := range ch.operatorsFiles(l, files) {
		text, _ := ch.files.Read(file) // an unreadable file gets the warning, too
		if bytes.HasPrefix(text, []byte(generatedNote)) || bytes.Equal(text, l.settings) {
			continue
		}
		if lost := inForce.lacking(ch.settingsInFile(text)); len(lost) > 0 {
			list = append(list, ch.unreadProtection(file, cmp.Or(l.adviceToRead(file), l.adviceToSet(lost))))
		} else {
			list.add(unusedSetting, file, fileIsUnread, "to use it, "+cmp.Or(l.adviceToRead(file), moveToVariables))
		}
	}
	return list
}

// unreadProtection returns the entry for a file whose logins or TLS the server would lack.
func (ch *containerChoice) unreadProtection(file, use string) unused {
	fix := "to use it, " + use + "; to ignore it, set " + ch.settingToIgnore(file)
	return unused{kind: unusedProtectionFile, File: file, What: protectionIsUnread, Fix: fix}
}

// scriptDirectory returns where ZooKeeper's start script looks for its files.
func (ch *containerChoice) scriptDirectory(l *layout) string {
	return path.Clean(cmp.Or(ch.values["ZOOCFGDIR"], path.Dir(l.Own)))
}

// adviceToRead returns advice on how to make the server read this zoo.cfg, or "" if there is no way. Only the official
// image has ZOO_CONF_DIR, and a server that has data cannot switch to another image.
func (l *layout) adviceToRead(zoocfg string) string {
	switch {
	case path.Base(zoocfg) == "zoo.cfg" && (l.image == officialImage || !l.hasAnyData):
		return "set ZOO_CONF_DIR=" + path.Dir(zoocfg)
	case l.Own != "" && zoocfg != confluentTemplate:
		return "mount it at " + l.Own
	}
	return ""
}

// unreadProtections reports the other files of ZooKeeper and its start script, if they turn on logins or TLS.
func (ch *containerChoice) unreadProtections(l *layout, inForce settingsInForce) (list unusedList) {
	for _, name := range slices.Concat(otherSettings, shellFiles) {
		for _, file := range ch.findSettings(l, name) {
			if slices.Contains(shellFiles, name) && path.Dir(file) == ch.scriptDirectory(l) { // the server reads it
				continue
			}
			text, _ := ch.files.Read(file) // an unreadable file is not reported
			lost := inForce.lacking(ch.settingsInFile(text))
			if len(lost) > 0 && !bytes.HasPrefix(text, []byte(generatedNote)) {
				list = append(list, ch.unreadProtection(file, l.adviceToSet(lost)))
			}
		}
	}
	return list
}

// unreadZkEnvs reports the settings in each mounted zkEnv.sh, except in the one that readZkEnv reports.
func (ch *containerChoice) unreadZkEnvs(l *layout, inForce settingsInForce) (list unusedList) {
	conf := ch.scriptDirectory(l)
	for _, file := range ch.operatorsFiles(l, ch.inMounts("zkEnv.sh")) {
		if file == zkEnvFile(ch.values["ZOOBINDIR"], conf) {
			continue
		}
		options, err := zkEnvSettings(file, conf, ch.files.Read)
		if err != nil {
			list.add(unusedSetting, file, fileIsUnread, moveToVariables)
		}
		if lost := inForce.lacking(asSettings(options)); len(lost) > 0 {
			list = append(list, ch.unreadProtection(file, l.adviceToSet(lost)))
		}
		for _, p := range asSettings(options) {
			if protectionOf(p) == "" {
				list.add(unusedSetting, p.file, "the server does not run zkEnv.sh, so its option "+p.key+" does NOT apply",
					"move it to the container's variable for Java's options")
			}
		}
	}
	return list
}

// settingsInFile returns the settings in a file that may be a properties file or a shell script. It parses the file
// both ways, because a script's quotes and line breaks would mislead parseProperties.
func (ch *containerChoice) settingsInFile(text []byte) []property {
	return append(ch.withVariables(text), asSettings(apparentOptions("", text))...)
}

// These patterns match the two ways in which Confluent's template takes a value from a variable: an expression such as
// key={{ env['NAME'] | default('x') }}, or a table with entries such as 'NAME' : 'key'.
var (
	templateValues = []*regexp.Regexp{ // applied after spaces and quotes have been removed
		regexp.MustCompile(`^\{\{env\[(\w+)\](?:\|default\((\w+)\))?\}\}$`),
		regexp.MustCompile(`^\{\{env\.get\((\w+)(?:,(\w+))?\)\}\}$`),
	}
	templateEntry = regexp.MustCompile(`['"](\w+)['"]\s*:\s*['"]([\w.]+)['"]`)
)

// withVariables parses a properties file that may be a template, and fills in the values of the container's variables.
// An expression that cannot be evaluated counts as "true", so that a protection which it may turn on is not missed.
func (ch *containerChoice) withVariables(text []byte) []property {
	lines := parseProperties(text)
	for i, p := range lines {
		if strings.HasPrefix(p.value, "{{") && protectionOf(p) == "" {
			lines[i].value = cmp.Or(ch.evaluate(p.value), "true")
		}
	}
	for _, match := range templateEntry.FindAllStringSubmatch(string(text), -1) {
		if value := ch.values[match[1]]; value != "" {
			lines = append(lines, property{key: match[2], value: value})
		}
	}
	return lines
}

// evaluate returns the value of a template's expression; "" if that is unknown.
func (ch *containerChoice) evaluate(expression string) string {
	expression = strings.NewReplacer(" ", "", "'", "", `"`, "").Replace(expression)
	for _, form := range templateValues {
		if match := form.FindStringSubmatch(expression); match != nil {
			return cmp.Or(ch.values[match[1]], match[2])
		}
	}
	return ""
}

// asSettings returns options for Java with their keys as in zoo.cfg.
func asSettings(options []property) (settings []property) {
	for _, p := range options {
		p.key = strings.TrimPrefix(strings.TrimPrefix(p.key, "-D"), flagPrefix)
		settings = append(settings, p)
	}
	return settings
}
