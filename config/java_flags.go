package config

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config/internal/shellscript"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/settings/staging"
)

// shellFiles are the files beside a zoo.cfg in which ZooKeeper's start script finds Java's command line;
// the last one is Debian's.
var shellFiles = []string{"zookeeper-env.sh", "java.env", debianEnvironment}

const debianEnvironment = "environment"

// The variables with Java's command line, in its order: in the start scripts of ZooKeeper and Debian, and in Kafka's.
var (
	zooKeeperVariables = []string{"JAVA_OPTS", "SERVER_JVMFLAGS", "JVMFLAGS", "ZOOMAIN"}
	kafkaVariables     = []string{"KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS",
		"KAFKA_OPTS", "EXTRA_ARGS"}
)

// variables returns the names of the variables that hold Java's options; later ones win. ZooKeeper and Kafka each have
// a start script: the result 'own' has the variables of the script in use, and 'others' has those of the other script.
// A file named *.properties means Kafka. If such a file is used and ZOOBINDIR is set, the server was started through
// the link named zkServer.sh, and the variables of both scripts apply.
func (e *javaEnvironment) variables() (own, others []string) {
	if e.client {
		return clientVariables, nil
	}
	own = zooKeeperVariables
	others = kafkaVariables
	if filepath.Ext(e.zoocfg) == ".properties" {
		own, others = others, own
		if bin, _ := e.lookUp("ZOOBINDIR"); bin != "" {
			own = slices.Concat(own, others)
			others = nil
		}
	}
	return slices.Concat([]string{toolOptions, launcherOptions}, own, []string{lastOptions}), others
}

// startScriptVariables are set by ZooKeeper's start script, which derives them from its own location.
var startScriptVariables = []string{"ZOOBIN", "ZOOBINDIR", "ZOOKEEPER_PREFIX"}

// javaEnvironment finds the options that ZooKeeper's start script would pass to Java, from environment variables and
// shell files.
type javaEnvironment struct {
	zoocfg string
	dir    string // the directory of the shell files; if empty, $ZOOCFGDIR or else the directory of the zoo.cfg
	client bool   // the script is zkCli.sh
	read   func(string) ([]byte, error)
	staged *staging.Folder // see Launch
	lookUp func(string) (string, bool)
	// withoutStores is set as long as nothing needs the options that name key and trust stores. Their values may then be unknown.
	withoutStores bool
	zooCfgLines   []property // the lines of zoocfg
	// withoutDefaults leaves debianDefaults out.
	withoutDefaults bool
	// withoutFiles leaves all shell files out.
	withoutFiles bool
	lenient      bool // see Launch

	files, texts []string // the files that were read, and their contents
	// ignored has the options that look like settings but have no effect on this server, each with the reason.
	ignored  []ignoredOption
	warnings Problems // warnings about debianDefaults and zkEnv.sh
	unmet    Problems // see Config.Unmet
}

type ignoredOption struct {
	property
	why, fix string
	harmless bool // ZooKeeper ignores it, too
	script   scriptKind
}

// flags returns the options on Java's command line, as the start script composes it from the environment and the files in
// $ZOOCFGDIR, or beside the zoo.cfg. The key of an option like -Da=b is -Da. It returns mistakes if a setting depends
// on something that only running the files would show.
func (e *javaEnvironment) flags() (all []property, warnings, mistakes Problems) {
	all, skipped, evalErr := e.evaluateServer()
	if evalErr != nil {
		return nil, nil, explainEvalError(evalErr)
	}
	if !e.withoutFiles {
		all = append(all, e.readZkEnv()...)
	}
	if !e.client {
		all = append(e.readStartScripts(), all...)
	}
	warnings = e.warnings
	if skipped != nil {
		warnings.add(skipped.File, skipped.Line, shownCommand(skipped.Text), "this server runs no commands in this file",
			"if the server needs their effect, run them before it starts")
	}
	inForce := settingsOf(all)
	for _, o := range e.ignored {
		if value, set := inForce[o.key]; set && value == o.value {
			continue
		}
		report := &warnings
		switch {
		case requiresLogin(o.property) && !e.isInZooCfg(o.property) && !o.harmless && o.script != startScript:
			report = &mistakes
		case o.script != noScript && restrictsTLSOrLogins(o.property) && !e.isReplaced(o.property, inForce):
			e.unmet.add(o.file, o.line, o.shown(), o.why, o.fix)
		}
		report.add(o.file, o.line, o.shown(), o.why, o.fix)
	}
	// ZooKeeper's service may have had another environment than this one.
	if _, _, evalErr = e.evaluate(false); evalErr != nil {
		warnings.add(evalErr.File, evalErr.Line, shownCommand(evalErr.Text), "settings depend on a variable that is not set",
			"if ZooKeeper had it in its environment, set it for this server, too")
	}
	return all, warnings, mistakes
}

// explainEvalError says why a server's options cannot be evaluated, and what to do.
func explainEvalError(evalErr *shellscript.Error) Problems {
	fix := `write lines like SERVER_JVMFLAGS="-Dzookeeper.KEY=VALUE" instead`
	switch {
	case errors.Is(evalErr.Cause, textfile.ErrNUL):
		fix = "" // the error has its own
	case strings.HasPrefix(evalErr.File, "$"):
		fix = "correct the variable"
	case evalErr.Line == 0:
		fix = "make it readable for the server's user"
	}
	return evalProblem(evalErr, fix)
}

func evalProblem(evalErr *shellscript.Error, fix string) Problems {
	return Problems{{
		File:   evalErr.File,
		Line:   evalErr.Line,
		Value:  shownCommand(evalErr.Text),
		What:   evalErr.Why,
		Fix:    fix,
		denied: errors.Is(evalErr.Cause, fs.ErrPermission),
	}}
}

// requiresLogin reports whether an option makes logins mandatory.
func requiresLogin(p property) bool {
	name := strings.TrimPrefix(p.key, "-D"+flagPrefix)
	return (name == "sessionRequireClientSASLAuth" || name == "enforce.auth.enabled") && strings.EqualFold(p.value, "true")
}

// isInZooCfg reports whether the zoo.cfg gives an option's setting the same value.
func (e *javaEnvironment) isInZooCfg(option property) (same bool) {
	for _, p := range e.zooCfgLines {
		if "-D"+flagPrefix+p.key == option.key {
			same = strings.EqualFold(p.value, option.value)
		}
	}
	return same
}

// JavaSettings returns the options on Java's command line that have an effect on the server of a zoo.cfg, which need not exist.
// It leaves mistakes that depend on the content of that file to LoadZooCfg, so the values for Java's trust store may be incomplete.
func (l Launch) JavaSettings(zoocfg string) (map[string]string, error) {
	e := l.java(zoocfg)
	e.withoutStores = true
	all, _, evalErr := e.evaluateServer()
	if evalErr != nil {
		return nil, explainEvalError(evalErr)
	}
	return settingsOf(all), nil
}

// shownCommand returns a piece of a script for quoting in a message, or "" if it may contain a password.
func shownCommand(text string) string {
	if lower := strings.ToLower(text); strings.Contains(lower, "pass") || strings.Contains(lower, "digest") {
		return ""
	}
	return text
}

// evaluate returns the options and the first command that was not run, or why the settings cannot be evaluated.
func (e *javaEnvironment) evaluate(unsetIsEmpty bool) (all []property, skipped *shellscript.SourceLine, evalErr *shellscript.Error) {
	outcomes, err := e.outcomes(unsetIsEmpty)
	if failed, ok := errors.AsType[*shellscript.Error](err); ok {
		return nil, nil, failed
	}
	first := outcomes[0]
	for _, o := range outcomes {
		options, evalErr := e.options(o)
		if evalErr != nil {
			return nil, nil, evalErr
		}
		if o == first {
			all = options
		} else if !maps.Equal(e.settingsOf(all), e.settingsOf(options)) {
			return nil, nil, cannotEvaluate(o.PartsFrom(first))
		} else {
			// These options must not stop a start, so they apply if the files may set them.
			all = append(slices.DeleteFunc(options, func(p property) bool { return !isJavaRestriction(p) }), all...)
		}
		if skipped == nil && len(o.Skipped) > 0 {
			skipped = &o.Skipped[0]
		}
	}
	return all, skipped, nil
}

func cannotEvaluate(cause *shellscript.SourceLine) *shellscript.Error {
	return &shellscript.Error{SourceLine: *cause, Why: "ZooKeeper's settings depend on this, and this server cannot evaluate it"}
}

// directory returns where the shell files are.
func (e *javaEnvironment) directory() string {
	dir, _ := e.lookUp("ZOOCFGDIR")
	// Abs fails only if there is no working directory, but the zoo.cfg has already been found from there.
	dir, _ = filepath.Abs(cmp.Or(e.dir, dir, filepath.Dir(e.zoocfg)))
	return dir
}

// outcomes evaluates the files. A variable that is not in the environment counts as empty if unsetIsEmpty is set, and
// as unknown otherwise.
func (e *javaEnvironment) outcomes(unsetIsEmpty bool) ([]*shellscript.Outcome, error) {
	dir := e.directory()
	var files []string
	for _, name := range shellFiles {
		files = append(files, filepath.Join(dir, name))
	}
	files = e.addDefaults(dir, files)
	if e.withoutFiles {
		files = nil
	}
	own, others := e.variables()
	variable := func(name string) (value string, set, known bool) {
		if name == "ZOOCFGDIR" {
			return dir, true, true
		}
		value, set = e.lookUp(name)
		known = unsetIsEmpty && !slices.Contains(startScriptVariables, name)
		return value, set, known || slices.Contains(own, name) || slices.Contains(others, name)
	}
	stat := func(file string) (os.FileInfo, error) { return os.Stat(e.staged.Path(file)) }
	return shellscript.Evaluate(&shellscript.Machine{Variable: variable, Read: e.readScript, Stat: stat}, files...)
}

// Variable returns a variable as ZooKeeper's start script has it after reading the files beside a zoo.cfg, such as
// zookeeper-env.sh. It returns an error if only running them would show the value.
func (l Launch) Variable(zoocfg, name string) (string, error) {
	e := l.java(zoocfg)
	outcomes, err := e.outcomes(true)
	// As in evaluateServer, try again without the file debianDefaults, which may not be a shell script.
	if err != nil {
		e.withoutDefaults = true
		outcomes, err = e.outcomes(true)
	}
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
			return "", &shellscript.Error{SourceLine: *cause, Why: name + " depends on this line, and this server cannot evaluate it"}
		}
	}
	return value, nil
}

// readScript reads a file, and keeps it to find the lines of options.
func (e *javaEnvironment) readScript(file string) ([]byte, error) {
	if i := slices.Index(e.files, file); i >= 0 {
		return []byte(e.texts[i]), nil
	}
	text, err := e.read(file)
	if err == nil {
		e.files, e.texts = append(e.files, file), append(e.texts, string(text))
	}
	return text, err
}

// options returns the Java options of one outcome of the shell files. It returns an error if a part that could be a
// setting is unknown. It records ignored options in e.ignored.
func (e *javaEnvironment) options(o *shellscript.Outcome) (all []property, evalErr *shellscript.Error) {
	own, others := e.variables()
	// An ignored option that requires a login is normally an error. If no script has started this server (ZOOBINDIR is
	// not set), the server may be replacing Kafka's ZooKeeper, whatever its settings file is called, and that ZooKeeper
	// obeyed the option. In lenient mode the option is harmless, because no server starts with the result.
	bin, _ := e.lookUp("ZOOBINDIR")
	ignore := func(name, why, fix string) {
		harmless := e.lenient || bin != "" && !isJVMVariable(name)
		// An error does not matter here, because the variable has no effect anyway.
		options, _ := e.optionsOf(o, name)
		for _, p := range options {
			if e.isSetting(p.key) && !slices.ContainsFunc(e.ignored, func(o ignoredOption) bool { return o.property == p }) {
				e.ignored = append(e.ignored, ignoredOption{property: p, why: why, fix: fix, harmless: harmless})
			}
		}
	}
	for _, name := range own {
		if isJVMVariable(name) && !o.Exported(name) {
			ignore(name, name+" is not exported, so it does not reach Java", "write export "+name)
			continue
		}
		options, evalErr := e.optionsOf(o, name)
		if evalErr != nil {
			return nil, evalErr
		}
		all = append(all, options...)
	}
	for _, name := range others {
		fix := "move the option to SERVER_JVMFLAGS, or unset the variable"
		if slices.Contains(own, "KAFKA_OPTS") {
			fix = "move the option to KAFKA_OPTS, or unset the variable"
		}
		ignore(name, name+" has no effect with a file that has the name "+filepath.Base(e.zoocfg), fix)
	}
	return all, nil
}

// optionsOf returns the options in a variable, and in the files that they name.
func (e *javaEnvironment) optionsOf(o *shellscript.Outcome, name string) (all []property, evalErr *shellscript.Error) {
	variableError := func(err error) *shellscript.Error {
		return &shellscript.Error{File: "$" + name, Why: err.Error(), Cause: err}
	}
	words := strings.Fields(o.Value(name))
	if isJVMVariable(name) {
		var err error
		if words, err = splitJavaOptions(o.Value(name)); err != nil {
			return nil, variableError(err)
		}
	}
	for _, word := range words {
		resolved, cause := o.Unknown(word)
		if cause != nil && !e.isJVMOption(resolved) {
			if !isJVMVariable(name) || !e.lenient {
				return nil, cannotEvaluate(cause)
			}
			continue
		}
		p := property{file: "$" + name}
		p.key, p.value, _ = strings.Cut(resolved, "=")
		for _, piece := range []string{p.key, resolved} {
			for i, text := range e.texts {
				if before, _, found := strings.Cut(text, piece); found {
					p.file, p.line = e.files[i], strings.Count(before, "\n")+1
				}
			}
		}
		more, err := e.optionsIn(resolved, false)
		if err != nil && !e.lenient {
			return nil, variableError(err)
		}
		all = append(append(all, p), more...)
	}
	return all, nil
}

// isJVMOption reports whether an option that begins with this text is certainly for the JVM itself and not a setting,
// whatever follows.
func (e *javaEnvironment) isJVMOption(beginning string) bool {
	key, _, complete := strings.Cut(beginning, "=")
	switch {
	case strings.HasPrefix(beginning, "@"), strings.HasPrefix(beginning, optionsFile):
		return false
	case complete:
		return !e.isSetting(key)
	}
	return len(beginning) > 1 && beginning[0] == '-' && beginning[1] != 'D'
}

func (e *javaEnvironment) isSetting(option string) bool {
	if e.withoutStores && strings.HasPrefix(option, "-D"+javaTrustKey) {
		return false
	}
	if e.withoutStores && e.client && strings.HasPrefix(option, "-Dzookeeper.ssl.") {
		return false
	}
	if e.client {
		return isClientSetting(option)
	}
	return isSetting(option)
}

// settingsOf returns the options that can have an effect on this server or, if e.client is set, on the client shell
// (zkCli.sh).
func (e *javaEnvironment) settingsOf(options []property) map[string]string {
	all := map[string]string{}
	for _, p := range options {
		if e.isSetting(p.key) {
			all[p.key] = p.value
		}
	}
	return all
}

// isSetting reports whether an option like -Da can have an effect on this server.
func isSetting(option string) bool {
	name, defined := strings.CutPrefix(option, "-D")
	if defined && (strings.HasPrefix(name, javaTrustKey) || name == javaRevocationKey || isUnknownTLSOption(name)) {
		return true
	}
	key := zooKeyNamed(strings.TrimPrefix(name, flagPrefix))
	return defined && key != nil && key.effect.needless == ""
}

// isUnknownTLSOption reports whether the name of a Java property may be a setting for TLS of a later ZooKeeper.
func isUnknownTLSOption(name string) bool {
	short, prefixed := strings.CutPrefix(name, flagPrefix)
	return prefixed && isTLSKey(short) && zooKeyNamed(short) == nil
}

// UnsupportedOption reports whether an option like -Da is a setting of ZooKeeper that has no effect
// on this server. The warning says what happens instead, and is empty for ZooKeeper's default value.
func UnsupportedOption(option, value string) (warning string, unsupported bool) {
	key := zooKeyNamed(strings.TrimPrefix(strings.TrimPrefix(option, "-D"), flagPrefix))
	if key == nil || key.effect.unsupported == "" {
		return "", false
	}
	if strings.EqualFold(value, key.zooDefault) {
		return "", true
	}
	return key.effect.unsupported, true
}

// settingsOf returns the options that can have an effect on this server.
func settingsOf(options []property) map[string]string {
	return new(javaEnvironment).settingsOf(options)
}

// collectFlags adds ZooKeeper's properties on Java's command line to the values.
func (z *zooCfg) collectFlags(flags []property) {
	z.system = systemProperties(flags)
	for _, p := range flags {
		name, defined := strings.CutPrefix(p.key, "-D")
		short, prefixed := strings.CutPrefix(name, flagPrefix)
		key := zooKeyNamed(short)
		switch {
		case strings.HasPrefix(p.key, "-javaagent:"), strings.HasPrefix(name, "com.sun.management.jmxremote.port"):
			z.warn(p, "there is no Java here, and no JMX", "get metrics from /metrics or mntr; see docs/operate/monitoring.md")
		case name == "java.net.preferIPv6Addresses" && (strings.EqualFold(p.value, "true") || strings.EqualFold(p.value, "system")):
			z.warn(p, "no effect: if this server's name has both kinds of address, it listens at the one for IPv4",
				"if the servers need IPv6, set quorumListenOnAllIPs=true; then remove the option")
		case !defined || !prefixed && key == nil:
			// It is for Java itself.
		case key == nil:
			z.warn(p, "unknown key", "")
			if isTLSKey(name) {
				z.unknownTLSKeys = append(z.unknownTLSKeys, p)
			}
		case key.readFrom == inFile:
			z.warn(p, "ZooKeeper and this server read this key only in zoo.cfg", "write "+property{key: short, value: p.value}.shown()+" there")
		case key.readFrom == asFlag && prefixed:
			z.warn(p, "ZooKeeper and this server read this property only without the prefix", "write -D"+short)
		case key.readFrom == inFileOrFlag && !prefixed && key.effect.needless == "":
			z.warn(p, "ZooKeeper and this server read this property only with its prefix", "write -D"+flagPrefix+short)
		default:
			z.add(short, key, p, key.rule.read(p.value))
		}
	}
}
