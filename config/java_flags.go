package config

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/shellscript"
)

// shellFiles are the files beside a zoo.cfg in which ZooKeeper's start script finds Java's command line;
// the last one is Debian's.
var shellFiles = []string{"zookeeper-env.sh", "java.env", "environment"}

// flagVariables have Java's command line, in this order. Kafka's start script has others; its settings are in
// zookeeper.properties.
func flagVariables(path string) []string {
	if filepath.Ext(path) == ".properties" {
		return []string{"KAFKA_JMX_OPTS", "KAFKA_OPTS"}
	}
	return []string{"JAVA_OPTS", "SERVER_JVMFLAGS", "JVMFLAGS"}
}

// startScriptVariables are set by ZooKeeper's start script, from the place where it is installed.
var startScriptVariables = []string{"ZOOBIN", "ZOOBINDIR", "ZOOKEEPER_PREFIX"}

// javaEnvironment is where the start script finds Java's command line.
type javaEnvironment struct {
	zoocfg string
	read   func(string) ([]byte, error)
	lookUp func(string) (string, bool)

	files, texts []string // that were read
}

// flags returns the options on Java's command line, as the start script composes it from the environment and the files in
// $ZOOCFGDIR, or beside the zoo.cfg. The key of an option like -Da=b is -Da. It returns mistakes if a setting depends
// on something that only running the files would show.
func (e *javaEnvironment) flags() (all []property, warnings, mistakes Problems) {
	all, skipped, doubt := e.evaluate(true)
	if doubt != nil {
		fix := `write lines like SERVER_JVMFLAGS="-Dzookeeper.KEY=VALUE" instead`
		if doubt.Line == 0 {
			fix = "make it readable for the server's user"
		}
		return nil, nil, Problems{{doubt.File, doubt.Line, shownCommand(doubt.Text), doubt.Why, fix}}
	}
	if skipped != nil {
		warnings.add(skipped.File, skipped.Line, shownCommand(skipped.Text), "this server runs no commands in this file",
			"if the server needs their effect, run them before it starts")
	}
	// ZooKeeper's service may have had another environment than this one.
	if _, _, doubt = e.evaluate(false); doubt != nil {
		warnings.add(doubt.File, doubt.Line, shownCommand(doubt.Text), "settings depend on a variable that is not set",
			"if ZooKeeper had it in its environment, set it for this server, too")
	}
	return all, warnings, nil
}

// shownCommand returns how messages quote a piece of a script. They do not show passwords.
func shownCommand(text string) string {
	if lower := strings.ToLower(text); strings.Contains(lower, "pass") || strings.Contains(lower, "digest") {
		return ""
	}
	return text
}

// evaluate returns the options and the first command that was not run, or why the settings are in doubt.
func (e *javaEnvironment) evaluate(unsetIsEmpty bool) (all []property, skipped *shellscript.Place, doubt *shellscript.Error) {
	outcomes, err := e.outcomes(unsetIsEmpty)
	if failed, is := errors.AsType[*shellscript.Error](err); is {
		return nil, nil, failed
	}
	first := outcomes[0]
	for _, o := range outcomes {
		options, cause := e.options(o)
		if o == first {
			all = options
		} else if cause == nil && !maps.Equal(settingsOf(all), settingsOf(options)) {
			cause = o.PartsFrom(first)
		}
		if cause != nil {
			return nil, nil, &shellscript.Error{Place: *cause, Why: "ZooKeeper's settings depend on this, and this server cannot evaluate it"}
		}
		if skipped == nil && len(o.Skipped) > 0 {
			skipped = &o.Skipped[0]
		}
	}
	return all, skipped, nil
}

// outcomes evaluates the files. Unless unsetIsEmpty, a variable that is not in the environment can have any value.
func (e *javaEnvironment) outcomes(unsetIsEmpty bool) ([]*shellscript.Outcome, error) {
	dir, _ := e.lookUp("ZOOCFGDIR")
	dir, _ = filepath.Abs(cmp.Or(dir, filepath.Dir(e.zoocfg))) // only fails without a working directory, in which zoo.cfg was found
	var files []string
	for _, name := range shellFiles {
		files = append(files, filepath.Join(dir, name))
	}
	variable := func(name string) (value string, set, known bool) {
		if name == "ZOOCFGDIR" {
			return dir, true, true
		}
		value, set = e.lookUp(name)
		return value, set, slices.Contains(flagVariables(e.zoocfg), name) || unsetIsEmpty && !slices.Contains(startScriptVariables, name)
	}
	return shellscript.Evaluate(&shellscript.Machine{Variable: variable, Read: e.script, Stat: os.Stat}, files...)
}

// StartScriptVariable returns a variable as ZooKeeper's start script has it after reading the files beside a zoo.cfg, such as
// zookeeper-env.sh. It returns an error if only running them would show the value.
func StartScriptVariable(zoocfg, name string) (string, error) {
	outcomes, err := (&javaEnvironment{zoocfg: zoocfg, read: readFile, lookUp: os.LookupEnv}).outcomes(true)
	if err != nil {
		return "", err
	}
	value := outcomes[0].Value(name)
	for _, o := range outcomes {
		own, cause := o.Unknown(o.Value(name))
		if cause == nil && own != value {
			cause = o.PartsFrom(outcomes[0])
		}
		if cause != nil {
			return "", &shellscript.Error{Place: *cause, Why: name + " depends on this line, and this server cannot evaluate it"}
		}
	}
	return value, nil
}

// script reads a file, and keeps it to find the lines of options.
func (e *javaEnvironment) script(file string) ([]byte, error) {
	if i := slices.Index(e.files, file); i >= 0 {
		return []byte(e.texts[i]), nil
	}
	text, err := e.read(file)
	if err == nil {
		e.files, e.texts = append(e.files, file), append(e.texts, string(text))
	}
	return text, err
}

// options returns the command line of an outcome, or the cause of an unknown part that could be a setting.
func (e *javaEnvironment) options(o *shellscript.Outcome) (all []property, cause *shellscript.Place) {
	for _, name := range flagVariables(e.zoocfg) {
		for word := range strings.FieldsSeq(o.Value(name)) {
			known, cause := o.Unknown(word)
			p, complete := property{file: "$" + name}, false
			p.key, p.value, complete = strings.Cut(known, "=")
			forJava := complete && !isSetting(p.key) || len(known) > 1 && known[0] == '-' && known[1] != 'D'
			if cause != nil && !forJava {
				return nil, cause
			}
			for _, piece := range []string{p.key, known} {
				for i, text := range e.texts {
					if before, _, found := strings.Cut(text, piece); found {
						p.file, p.line = e.files[i], strings.Count(before, "\n")+1
					}
				}
			}
			all = append(all, p)
		}
	}
	return all, nil
}

// isSetting reports whether an option like -Da can have an effect on this server.
func isSetting(option string) bool {
	name, defined := strings.CutPrefix(option, "-D")
	key := zooNamed(strings.TrimPrefix(name, flagPrefix))
	return defined && key != nil && key.here.needless == ""
}

// settingsOf returns the options that can have an effect on this server.
func settingsOf(options []property) map[string]string {
	all := map[string]string{}
	for _, p := range options {
		if isSetting(p.key) {
			all[p.key] = p.value
		}
	}
	return all
}

// collectFlags adds ZooKeeper's properties on Java's command line to the values.
func (z *zooCfg) collectFlags(flags []property) {
	for _, p := range flags {
		name, defined := strings.CutPrefix(p.key, "-D")
		short, prefixed := strings.CutPrefix(name, flagPrefix)
		key := zooNamed(short)
		switch {
		case strings.HasPrefix(p.key, "-javaagent:"), strings.HasPrefix(name, "com.sun.management.jmxremote.port"):
			z.warn(p, "there is no Java here, and no JMX", "get metrics from /metrics or mntr; see docs/monitoring.md")
		case !defined || !prefixed && key == nil:
			// It is for Java itself.
		case key == nil:
			z.warn(p, "unknown key", "")
		case key.place == inFile:
			z.warn(p, "ZooKeeper and this server read this key only in zoo.cfg", "write "+short+"="+p.value+" there")
		case key.place == asFlag && prefixed:
			z.warn(p, "ZooKeeper and this server read this property only without the prefix", "write -D"+short)
		case key.place == inBoth && !prefixed && key.here.needless == "":
			z.warn(p, "ZooKeeper and this server read this property only with its prefix", "write -D"+flagPrefix+short)
		default:
			z.add(short, key, p, key.rule.read(p.value))
		}
	}
}
