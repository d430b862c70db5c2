package launch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/files/ospath"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
	"github.com/zabkeeper/zabkeeper/server"
)

// Script runs a command of zkServer.sh for the server of a ZooKeeper installation.
type Script struct {
	invocation *invocation
	Startup
}

// NewScript finds the settings for a command of zkServer.sh. The directory comes from --config or $ZOOCFGDIR, and the
// file from the command line; both may be empty. Warnings, and what the shell files print, go to stderr.
//
// If the settings have a mistake, it refuses the commands that need them, but a running server can still be stopped.
func NewScript(ctx context.Context, command, dir, file string, stderr io.Writer) (*Script, error) {
	inv := &invocation{installation: zkscripts.OfLink(), command: command, dir: dir, file: file, stderr: stderr}
	found, err := inv.resolveStartup(ctx)
	s := &Script{invocation: inv, Startup: found}
	for _, w := range found.warnings {
		s.printWarning(w)
	}
	if err == nil && dir == "" && inv.isStartCommand() {
		err = checkNoDataInWorkingDirConf(s.zoocfg, file)
	}
	switch {
	case err == nil:
	// As in ZooKeeper's script, the command 'status' continues even if this user has no permission to read java.env.
	case command == "status" && errors.Is(err, fs.ErrPermission):
	case command == "stop", command == "version":
		s.printWarning(err.Error())
	default:
		return nil, wrapAsMisconfigured(err)
	}
	return s, nil
}

func wrapAsMisconfigured(err error) error { return &server.Error{Cause: err, Misconfigured: true} }

func (s *Script) printWarning(text string) {
	_, _ = fmt.Fprintln(s.invocation.stderr, "warning:", text)
}

// Plan returns what the server would do if it started now.
func (s *Script) Plan() (*server.Plan, error) {
	p, err := s.resolve()
	if err != nil {
		return nil, wrapAsMisconfigured(err)
	}
	return p, nil
}

// logDirectory returns the directory in which 'zkServer.sh start' puts the server's output. Every zkEnv.sh sets a
// default for that directory, ZOO_LOG_DIR. But earlier releases did not run zkEnv.sh, so their users expect the output
// in dataDir. logDirectory therefore looks for the variable by parsing the operator's own files. It uses the value from
// running the shell files only if parsing fails, or leads to a different zoo.cfg.
func (s *Script) logDirectory(data string) string {
	read, _ := (&envLoader{invocation: s.invocation}).findStartup() // even with an error, the result names the most likely files
	logs, err := read.launch.Variable(read.zoocfg, "ZOO_LOG_DIR")
	if err != nil || !sameFile(read.zoocfg, s.zoocfg) {
		logs = s.variable("ZOO_LOG_DIR")
	}
	if logs != "" && server.CheckWritable(logs) == nil {
		return logs
	}
	return cmp.Or(os.Getenv("ZOO_LOG_DIR"), data)
}

// variable returns the value that the environment or zookeeper-env.sh gives a variable, or "".
func (s *Script) variable(name string) string {
	value, err := s.launch.Variable(s.zoocfg, name)
	if err != nil {
		s.printWarning(err.Error() + "; using the default")
	}
	return value
}

// CheckAutoCreateAllowed honors ZOO_DATADIR_AUTOCREATE_DISABLE. Operators set it to keep a server from starting with an empty
// directory, for example when a disk is not mounted.
func (s *Script) CheckAutoCreateAllowed() error {
	const name = "ZOO_DATADIR_AUTOCREATE_DISABLE"
	if value, _ := s.launch.Variable(s.zoocfg, name); value == "" { // the server reports what is wrong with the files
		return nil
	}
	p, err := s.Plan()
	if err != nil {
		return err
	}
	if own, _, _ := server.DetectDataKinds(p.Config.Data); own {
		return nil
	}
	for _, dir := range []string{p.Config.Data, p.Config.DataLogDir} {
		if folder := filepath.Join(dir, "version-2"); dir != "" && !ospath.Exists(folder) {
			return wrapAsMisconfigured(fmt.Errorf("%s is missing, and %s is set; mount the disk, or create the directory", folder, name))
		}
	}
	return nil
}

// launchVariable passes a config.Launch from 'zkServer.sh start' to the server process that it starts.
const launchVariable = "ZABKEEPER_LAUNCH"

// InheritedOrigin returns what Script.Start has handed to this process, if that has started it.
func InheritedOrigin() (origin server.Origin, err error) {
	text := os.Getenv(launchVariable)
	if text == "" {
		return origin, nil
	}
	if err := json.Unmarshal([]byte(text), &origin.Launch); err != nil {
		return origin, fmt.Errorf("only zkServer.sh may set %s: %w", launchVariable, err)
	}
	return origin, nil
}

const (
	// startupWait is how long 'zkServer.sh start' waits to see whether the server exits at once.
	startupWait = time.Second
	// takeoverWait is longer than a server waits for a running ZooKeeper to end, before it gives up.
	takeoverWait = 10 * time.Second
)

// startupFailureTimeout returns how long a server may need to fail. A ZooKeeper that systemd runs has no PID file, so only its
// port shows it.
func startupFailureTimeout(ctx context.Context, plan *server.Plan) time.Duration {
	if plan.WaitsForPeersBeforeBootstrap() { // for a second, in which it serves nobody, and a member's call may end it
		return startupWait + time.Second
	}
	_, zooKeepers, _ := server.DetectDataKinds(plan.Config.Data) // the server reports an error
	if !zooKeepers {
		return startupWait
	}
	address, _, _ := plan.LocalClientEndpoint() // without an address, the dial fails
	c, err := resolver.DialWithin(ctx, startupWait, address)
	if err != nil {
		return startupWait
	}
	_ = c.Close()
	return takeoverWait
}

// RunningError means that the server runs already.
type RunningError struct{ PID int }

func (e *RunningError) Error() string { return fmt.Sprintf("already running as process %d", e.PID) }

// ErrEnded means that the server's process has ended at once.
var ErrEnded = errors.New("the server did not start")

// Start starts the server in the background, and returns the file that has its output.
func (s *Script) Start(ctx context.Context) (output string, err error) {
	if err := s.CheckAutoCreateAllowed(); err != nil {
		return "", err
	}
	plan, err := s.Plan()
	if err != nil {
		return "", err
	}
	file, err := s.pidFile()
	if err != nil {
		return "", err
	}
	logs := s.logDirectory(plan.Config.Data)
	if p := processFromPIDFile(file); p != nil {
		return "", &RunningError{PID: p.Pid}
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.MkdirAll(logs, 0o755)); err != nil {
		return "", err
	}
	output = filepath.Join(logs, "zookeeper.out")
	wait := startupFailureTimeout(ctx, plan) // before the server itself answers at that port
	child, err := s.spawn(output)
	if err != nil {
		return "", err
	}
	ended := make(chan error, 1)
	go func() { ended <- child.Wait() }()
	select {
	case err := <-ended:
		return "", fmt.Errorf("%w: %w; see %s", ErrEnded, err, output)
	case <-time.After(wait):
	}
	return output, os.WriteFile(file, []byte(strconv.Itoa(child.Process.Pid)), 0o644)
}

// spawn runs 'zabkeeper serve' apart from the terminal, and appends its output to a file.
func (s *Script) spawn(output string) (*exec.Cmd, error) {
	log, err := os.OpenFile(output, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	if err != nil {
		return nil, err
	}
	defer log.Close() //nolint:errcheck // the server writes to it
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	child := exec.Command(program, "serve", "--zoocfg", s.zoocfg)
	if admin := s.Flags().Admin; admin != "" {
		child.Args = append(child.Args, "--admin", admin)
	}
	launch, _ := json.Marshal(s.launch) // cannot fail, because it has only strings and booleans
	child.Env = append(os.Environ(), launchVariable+"="+string(launch))
	// Under the name of the link, the child would act as zkServer.sh again.
	child.Args[0] = "zabkeeper"
	child.Stdout, child.Stderr, child.SysProcAttr = log, log, detachedProcAttr()
	return child, child.Start()
}
