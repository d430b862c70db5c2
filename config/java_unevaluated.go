package config

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// scriptKind says in which kind of unevaluated script an option was found.
type scriptKind uint8

const (
	noScript scriptKind = iota
	envScript
	startScript
)

// readZkEnv looks for settings that someone has added to zkEnv.sh, as some guides advise, or to files that it sources.
// The original zkEnv.sh has no settings, and runs too many commands to be evaluated. So any settings found are recorded
// as ignored, and the server does not start if one of them requires a login. In lenient mode, a required login is no
// error: readZkEnv then returns all the settings that it has found.
func (e *javaEnvironment) readZkEnv() (obeyed []property) {
	bin, _ := e.lookUp("ZOOBINDIR")
	file := zkEnvFile(bin, e.directory())
	options, err := zkEnvSettings(file, e.directory(), e.read)
	// Warn only about a file that cannot be read. A missing file is normal: most servers have no zkEnv.sh.
	if errors.Is(err, fs.ErrPermission) {
		e.warnings.add(file, 0, "", "the server cannot check this file for settings, which it would ignore", "make it readable for the server's user")
	}
	if e.lenient && slices.ContainsFunc(options, requiresLogin) {
		return options
	}
	return e.noteUnevaluated(options, envScript, "this server does not run zkEnv.sh", moveToJavaEnv)
}

const moveToJavaEnv = "move the option to SERVER_JVMFLAGS in java.env"

// noteUnevaluated records the settings among a script's options as ignored, because it is unknown under which conditions
// the script passes them on. It returns the restrictions of Java itself, which are obeyed.
func (e *javaEnvironment) noteUnevaluated(options []property, script scriptKind, why, fix string) (obeyed []property) {
	for _, p := range options {
		if isJavaRestriction(p) {
			p.value = expandScriptPaths(p.value, e.directory(), filepath.Dir(p.file))
			obeyed = append(obeyed, p)
		} else if isSetting(p.key) {
			e.ignored = append(e.ignored, ignoredOption{property: p, why: why, fix: fix, script: script})
		}
	}
	return obeyed
}

// debianScripts is where Debian's package has ZooKeeper's scripts.
const debianScripts = "/usr/share/zookeeper/bin"

// readStartScripts is like readZkEnv, for the scripts that start Java, which some guides tell operators to edit.
func (e *javaEnvironment) readStartScripts() (obeyed []property) {
	conf := e.directory()
	bin, _ := e.lookUp("ZOOBINDIR")
	if bin == "" && conf == debianDirectory {
		bin = debianScripts
	}
	bin = filepath.Dir(zkEnvFile(bin, conf))
	scripts := []string{filepath.Join(bin, "zkServer.sh")}
	if !e.isScript(scripts[0]) { // a link has taken its place, so look for the original, such as zkServer.sh.distrib
		entries, _ := os.ReadDir(bin) // most servers have no such directory
		for _, entry := range entries {
			if strings.HasPrefix(entry.Name(), "zkServer.sh") {
				scripts = append(scripts, filepath.Join(bin, entry.Name()))
			}
		}
	}
	for _, script := range scripts {
		obeyed = append(obeyed, e.readStartScript(script, moveToJavaEnv)...)
	}
	// Kafka has its settings in config, and Confluent's packages in etc/kafka.
	for dir, suffix := range map[string]string{bin: ".sh", filepath.Join(conf, "..", "..", "bin"): ""} {
		for _, name := range []string{"zookeeper-server-start", "kafka-run-class"} {
			obeyed = append(obeyed, e.readStartScript(filepath.Join(dir, name+suffix), "move the option to KAFKA_OPTS")...)
		}
	}
	return obeyed
}

func (e *javaEnvironment) isScript(file string) bool {
	text, err := e.read(file)
	return err == nil && bytes.HasPrefix(text, []byte("#"))
}

func (e *javaEnvironment) readStartScript(file, fix string) (obeyed []property) {
	text, err := e.read(file)
	if err != nil {
		return nil
	}
	lines := strings.Split(string(text), "\n")
	// The original zkServer.sh has options in its help texts, and one that it sets only if a variable asks for it.
	options := slices.DeleteFunc(apparentOptions(file, text), func(p property) bool {
		line := strings.TrimSpace(lines[p.line-1])
		return strings.HasPrefix(line, "echo ") || p.key == autocreateOption && isGuardedBy("ZOO_DATADIR_AUTOCREATE_DISABLE", lines[:p.line-1])
	})
	return e.noteUnevaluated(options, startScript, "this server does not run this script", fix)
}

const autocreateOption = "-D" + flagPrefix + "datadir.autocreate"

// isGuardedBy reports whether the line after these is inside an unindented 'if' that tests the variable.
func isGuardedBy(variable string, before []string) bool {
	for _, line := range slices.Backward(before) {
		if strings.HasPrefix(line, "if ") || strings.HasPrefix(line, "fi") || strings.HasPrefix(line, "else") {
			return strings.Contains(line, variable)
		}
	}
	return false
}

// restrictsTLSOrLogins reports whether a server without this option would accept more handshakes or clients.
func restrictsTLSOrLogins(p property) bool {
	name := strings.Replace(strings.TrimPrefix(p.key, "-D"+flagPrefix), "ssl.quorum.", "ssl.", 1)
	switch name {
	case "ssl.protocol", "ssl.enabledProtocols", "ssl.ciphersuites", "ssl.trustStore.location", "ssl.server.trustStore.location",
		"ssl.context.supplier.class", "-D" + javaTrustKey:
		return true
	case "ssl.authProvider":
		return p.value != "x509"
	case "sessionRequireClientSASLAuth", "enforce.auth.enabled", "ssl.crl", "ssl.ocsp", "ssl.clientHostnameVerification",
		"admin.forceHttps", "admin.needClientAuth", "-D" + javaRevocationKey:
		return !strings.EqualFold(p.value, "false") // it may be a variable
	case "DigestAuthenticationProvider.enabled":
		return !strings.EqualFold(p.value, "true")
	}
	return isUnknownTLSOption(strings.TrimPrefix(p.key, "-D"))
}

// isReplaced reports whether the zoo.cfg or an option in force sets what an option of a script sets.
func (e *javaEnvironment) isReplaced(option property, inForce map[string]string) bool {
	_, set := inForce[option.key]
	return set || slices.ContainsFunc(e.zooCfgLines, func(p property) bool { return "-D"+flagPrefix+p.key == option.key })
}

// expandScriptPaths replaces the variables for the directories of the settings and of the scripts.
func expandScriptPaths(word, conf, bin string) string {
	word = strings.NewReplacer(`"`, "", `'`, "", "{", "", "}", "").Replace(word)
	return strings.NewReplacer("$ZOOCFGDIR", conf, "$ZOOBINDIR", bin).Replace(word)
}

// zkEnvFile returns the zkEnv.sh in the directory 'bin'. If that is "", it returns the one in ../bin, relative to the
// settings directory 'conf'.
func zkEnvFile(bin, conf string) string {
	return filepath.Join(cmp.Or(bin, filepath.Join(conf, "..", "bin")), "zkEnv.sh")
}

// zkEnvSettings returns the options for a server that appear in a zkEnv.sh, or in the files that it sources.
func zkEnvSettings(file, conf string, read func(string) ([]byte, error)) ([]property, error) {
	text, err := read(file)
	if err != nil {
		return nil, err
	}
	options := apparentOptions(file, text)
	for _, line := range includeLine().FindAllSubmatch(text, -1) {
		name := expandScriptPaths(string(line[1]), conf, filepath.Dir(file))
		if filepath.IsAbs(name) && !slices.Contains(shellFiles, filepath.Base(name)) {
			// Ignore errors, because the script may source the file only if it exists.
			included, _ := read(name)
			options = append(options, apparentOptions(name, included)...)
		}
	}
	options = slices.DeleteFunc(options, func(p property) bool { return !isSetting(p.key) && !isJavaRestriction(p) })
	return options, nil
}

// includeLine matches a command that sources a file, and its name.
var includeLine = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?m)^(?:[^#\n]*[\s;])?(?:\.|source)[ \t]+([^\s;]+)`)
})

// apparentOptions returns the words of a script that look like -Da=b and may be meant for a server, without evaluating it.
func apparentOptions(file string, text []byte) (all []property) {
	for i, line := range strings.Split(string(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		if strings.HasPrefix(strings.TrimPrefix(line, "export "), "CLIENT_JVMFLAGS=") {
			continue
		}
		for word := range strings.FieldsSeq(line) {
			_, option, found := strings.Cut(word, "-D")
			if !found {
				continue
			}
			p := property{file: file, line: i + 1}
			p.key, p.value, _ = strings.Cut("-D"+option, "=")
			p.value = strings.Trim(p.value, `"'\;`)
			all = append(all, p)
		}
	}
	return all
}
