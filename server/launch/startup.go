package launch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
	"github.com/zabkeeper/zabkeeper/server"
)

// This file decides which zoo.cfg and which Java options apply when zabkeeper is started through a link named
// zkServer.sh (design note "The safer reading of a setting wins").

// Startup is the zoo.cfg and the options with which ZooKeeper's script would start Java.
type Startup struct {
	zoocfg    string
	launch    config.Launch
	container *config.Container // nil unless the server is to start in a container
	warnings  []string
}

func (s Startup) withWarning(format string, args ...any) Startup {
	s.warnings = append(slices.Clone(s.warnings), fmt.Sprintf(format, args...))
	return s
}

// adminVariable stands for --admin where ZooKeeper's command line has no room for a flag: in containers, and with zkServer.sh.
const adminVariable = "ZABKEEPER_ADMIN"

// Flags returns the flags of 'serve --zoocfg'.
func (s Startup) Flags() server.Flags {
	f := server.Flags{ZooCfg: s.zoocfg, Admin: os.Getenv(adminVariable), OneByOne: true}
	if s.container != nil {
		f.LogLevel = s.container.LogLevel
	}
	return f
}

// Origin returns what the server needs besides its flags.
func (s Startup) Origin() server.Origin {
	return server.Origin{Launch: s.launch, Container: s.container}
}

func (s Startup) resolve() (*server.Plan, error) { return s.Origin().Resolve(s.Flags()) }

// javaOptions returns the Java options that have an effect. If the variables come from running the shell files in bash,
// this method skips the options that it cannot evaluate. The server reports those later.
func (s Startup) javaOptions() (map[string]string, error) {
	l := s.launch
	l.Lenient = l.Sourced
	return l.JavaSettings(s.zoocfg)
}

// requiredLogins returns the authentication schemes that the server enforces. A client must log in with one of them.
func (s Startup) requiredLogins() ([]string, error) {
	p, err := s.resolve()
	if err != nil {
		return nil, err
	}
	return p.Config.EnforceAuth, nil
}

// javaOptionsFromEnvironment returns the options that a server has without any shell file.
func javaOptionsFromEnvironment(zoocfg string) map[string]string {
	variables := map[string]string{}
	for _, line := range os.Environ() {
		name, value, _ := strings.Cut(line, "=")
		variables[name] = value
	}
	settings, _ := Startup{zoocfg: zoocfg, launch: config.Launch{Variables: variables, Sourced: true}}.javaOptions()
	return settings
}

// invocation is a command line of zkServer.sh.
type invocation struct {
	installation zkscripts.Installation
	command      string
	// dir comes from --config or $ZOOCFGDIR, and file comes from the command line. Both may be empty.
	dir, file string
	guarded   bool      // see zkscripts.Sourcing
	stderr    io.Writer // for what the shell files print
}

func (inv *invocation) isStartCommand() bool { return strings.Contains(inv.command, "start") }

func (inv *invocation) hasConfigFlag() bool {
	return inv.dir != "" && inv.dir != os.Getenv("ZOOCFGDIR")
}

// envLoader is one way to find out what ZooKeeper's shell files, such as zkEnv.sh and java.env, set for an invocation:
// either by running them in bash, or by parsing them.
type envLoader struct {
	*invocation
	// source runs the shell files, as zkscripts.Sourcing.Run does. If this field is nil, package config parses them
	// instead.
	source func(s *zkscripts.Sourcing, dir string, dirIsFixed bool) (map[string]string, error)
}

// withEnvFileDir makes a startup parse the shell files in dir, without running them. It is for files that ZooKeeper's
// script would not run, and that may belong to anyone, such as those beside /tmp/zoo.cfg.
func (inv *invocation) withEnvFileDir(s Startup, dir string) Startup {
	s.launch = config.Launch{Variables: inv.installation.Variables()}
	s.launch.Variables["ZOOCFGDIR"] = dir
	return s
}

// These are the values of dirIsFixed.
const (
	fixedDirectory   = true  // zkEnv.sh cannot choose another directory
	defaultDirectory = false // zkEnv.sh may choose another one
)

// sourceEnvFilesIn gives a startup the variables of zkEnv.sh and of the shell files in dir. If the files cannot be run, they
// are only parsed.
func (r *envLoader) sourceEnvFilesIn(s Startup, dir string, dirIsFixed bool) (Startup, error) {
	s = r.withEnvFileDir(s, dir)
	if r.source == nil {
		return s, nil
	}
	sourcing := &zkscripts.Sourcing{Bin: r.installation.Bin, Command: r.command, Config: r.hasConfigFlag(), Guarded: r.guarded, Stderr: r.stderr}
	variables, err := r.source(sourcing, dir, dirIsFixed)
	if errors.Is(err, zkscripts.ErrNotRun) {
		return s, nil
	}
	if err == nil {
		s.launch = config.Launch{Variables: variables, Sourced: true}
	}
	return s, err
}

// resolveStartup returns the startup for an invocation. Even if it returns an error, the result names the most likely zoo.cfg.
func (inv *invocation) resolveStartup(ctx context.Context) (Startup, error) {
	read, readErr := (&envLoader{invocation: inv}).findStartup()
	source := func(s *zkscripts.Sourcing, dir string, dirIsFixed bool) (map[string]string, error) {
		return s.Run(ctx, dir, dirIsFixed)
	}
	sourced, err := (&envLoader{inv, source}).findStartup()
	if readErr == nil {
		_, readErr = read.requiredLogins()
	}
	switch {
	case errors.Is(err, zkscripts.ErrOtherUser):
		return read, err
	case err != nil || !sourced.launch.Sourced:
		return sourced, err
	case leavesDataBehind(sourced.zoocfg, read.zoocfg):
		return read, &dataLeftBehindError{by: "zkEnv.sh", chosen: sourced.zoocfg, withData: read.zoocfg,
			fix: "name the directory with --config, or for 'config check' with ZOOCFGDIR"}
	case readErr != nil:
		return sourced, nil
	}
	return chooseParsedOrSourced(read, sourced), nil
}

// dataLeftBehindError refuses a start on an empty tree, where the shell files lead away from the zoo.cfg of a server with data.
type dataLeftBehindError struct{ by, chosen, withData, fix string }

func (e *dataLeftBehindError) Error() string {
	return fmt.Sprintf("%s leads to %s, but the server's data is where %s says; %s", e.by, e.chosen, e.withData, e.fix)
}

// chooseParsedOrSourced chooses between the result of parsing the shell files (the argument 'read') and that of running them in
// bash (the argument 'sourced'). It prefers the latter, unless only the former requires a login or a certificate.
func chooseParsedOrSourced(read, sourced Startup) Startup {
	if !sameFile(read.zoocfg, sourced.zoocfg) {
		return sourced
	}
	different := differingSettings(read, sourced)
	if len(different) == 0 || checkNotLessStrict(sourced, read) != nil {
		return sourced
	}
	if err := checkNotLessStrict(read, sourced); err != nil {
		return read.withWarning("ZooKeeper's script would differ in %s, but is not followed, because %v; remove that option if it is not meant",
			strings.Join(different, ", "), err)
	}
	return sourced
}

// differingSettings names the settings in which two startups for one zoo.cfg differ. The first must be valid. The result
// has no values of settings, because they may be passwords.
func differingSettings(a, b Startup) (names []string) {
	if _, err := b.requiredLogins(); err != nil {
		names = append(names, "an option that cannot be used")
	}
	pidFile, _ := a.launch.Variable(a.zoocfg, "ZOOPIDFILE") // the server reports the error when it starts
	if other, _ := b.launch.Variable(b.zoocfg, "ZOOPIDFILE"); !samePath(pidFile, other) {
		names = append(names, "ZOOPIDFILE")
	}
	settingsA, _ := a.javaOptions()
	settingsB, _ := b.javaOptions()
	all := map[string]string{}
	maps.Copy(all, settingsA)
	maps.Copy(all, settingsB)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if settingsA[key] != settingsB[key] && !sameFile(settingsA[key], settingsB[key]) {
			names = append(names, key)
		}
	}
	return names
}
