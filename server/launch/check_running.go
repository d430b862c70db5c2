package launch

import (
	"fmt"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/server/internal/jvm"
)

// warnOfLostJVMSettings compares the checked server with the ZooKeeper process that runs with the same zoo.cfg, and warns
// about settings that the checked server would lose. Only the running process shows the options that a service's
// command line or a wrapper script adds. packaging/check-service recognizes these warnings by the words "the running
// ZooKeeper".
func warnOfLostJVMSettings(checked Startup, running *jvm.Process) (warnings config.Problems) {
	if running.User != os.Geteuid() {
		warnings = append(warnings, config.Problem{
			What: fmt.Sprintf("the running ZooKeeper has the user %s, but this check runs as %s",
				userName(running.User), userName(os.Geteuid())),
			Fix: "run the check and the server as ZooKeeper's user",
		})
	}
	data, err := config.DataDirectory(checked.zoocfg)
	if err == nil && !filepath.IsAbs(data) && running.Directory != "" && !sameFile(running.Directory, ".") {
		warnings = append(warnings, config.Problem{
			Value: "dataDir=" + data,
			What:  "the path is relative, and the running ZooKeeper has another working directory",
			Fix:   "write dataDir=" + filepath.Join(running.Directory, data),
		})
	}
	lost, withoutEffect := droppedJavaOptions(checked, running)
	warnings = slices.Concat(warnings, withoutEffect, droppedJVMRestrictions(checked, running))
	if len(lost) > 0 {
		return append(warnings, lost...)
	}
	// If a link named zkServer.sh exists, the check has assumed that this link starts the server. But a service may run
	// 'zabkeeper serve' instead, so compare the options for that case too.
	lost, _ = droppedJavaOptions(Startup{zoocfg: checked.zoocfg}, running)
	for _, w := range lost {
		w.What = "the running ZooKeeper and the link zkServer.sh have this Java option, but 'zabkeeper serve' would not"
		warnings = append(warnings, w)
	}
	return warnings
}

// droppedJavaOptions returns a warning for each Java option of the running ZooKeeper that the checked server would lack, or
// would have with another value. It shows no values, because they may be passwords. Warnings about options that have no
// effect in zabkeeper are returned separately. Copying such an option would not help, so those warnings do not stop
// packaging/check-service.
func droppedJavaOptions(checked Startup, running *jvm.Process) (lost, withoutEffect config.Problems) {
	ours, err := checked.javaOptions()
	if err != nil { // the check reports it
		return nil, nil
	}
	launch := config.Launch{Variables: running.Options, Sourced: true}
	theirs, _ := Startup{zoocfg: checked.zoocfg, launch: launch}.javaOptions() // it skips files that it cannot read
	variable := "SERVER_JVMFLAGS"
	if filepath.Ext(checked.zoocfg) == ".properties" {
		variable = "KAFKA_OPTS"
	}
	for _, key := range slices.Sorted(maps.Keys(theirs)) {
		value, set := ours[key]
		if value == theirs[key] || sameFile(value, theirs[key]) {
			continue
		}
		if instead, unsupported := config.UnsupportedOption(key, theirs[key]); unsupported {
			if instead != "" {
				withoutEffect = append(withoutEffect, config.Problem{
					Value: key,
					What:  "ZooKeeper runs with this Java option, which has no effect here: " + instead,
				})
			}
			continue
		}
		what := "the running ZooKeeper has this Java option, but this server would not get it"
		if set {
			what = "the running ZooKeeper has another value for this Java option"
		}
		lost = append(lost, config.Problem{
			Value: key,
			What:  what,
			Fix:   fmt.Sprintf("copy it from process %d to %s in the server's environment", running.ID, variable),
		})
	}
	return lost, withoutEffect
}

// droppedJVMRestrictions is like droppedJavaOptions, for the options of Java itself. Its warnings do not stop packaging/check-service,
// because such an option need not restrict TLS or logins.
func droppedJVMRestrictions(checked Startup, running *jvm.Process) (warnings config.Problems) {
	ours := checked.launch.JavaRestrictions(checked.zoocfg)
	for _, name := range (config.Launch{Variables: running.Options, Sourced: true}).JavaRestrictions(checked.zoocfg) {
		if !slices.Contains(ours, name) {
			warnings = append(warnings, config.Problem{
				Value: name,
				What:  "ZooKeeper runs with this Java option, which restricts it, but this server would not get it",
				Fix:   fmt.Sprintf("copy it from process %d to JAVA_TOOL_OPTIONS in the server's environment", running.ID),
			})
		}
	}
	return warnings
}

// unsupportedJavaOptions returns the Java options of the running ZooKeeper with which no server may take its place; see
// config.Config.Unmet. It leaves out those that the checked server has too, because its own check reports them.
func unsupportedJavaOptions(checked Startup, running *jvm.Process) (mistakes config.Problems) {
	theirs := Startup{zoocfg: checked.zoocfg, launch: config.Launch{Variables: running.Options, Sourced: true}}
	p, err := theirs.resolve()
	if err != nil { // droppedJavaOptions names the options
		return nil
	}
	lost, _ := droppedJavaOptions(checked, running)
	for _, unmet := range p.Config.Unmet {
		name, _, _ := strings.Cut(unmet.Value, "=") // the value may be a password
		if slices.ContainsFunc(lost, func(w config.Problem) bool { return w.Value == name }) {
			mistakes = append(mistakes, config.Problem{
				Value: name,
				What:  "the running ZooKeeper has this Java option, and " + unmet.What,
				Fix:   "if you can do without it, restart ZooKeeper without it, and check again",
			})
		}
	}
	return mistakes
}

func userName(id int) string {
	number := strconv.Itoa(id)
	if u, err := user.LookupId(number); err == nil {
		return u.Username
	}
	return number
}
