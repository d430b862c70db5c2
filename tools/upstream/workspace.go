package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// groupTimeout is the longest time that a group of tests may take.
const groupTimeout = 15 * time.Minute

// suite is the test suite of one client.
type suite interface {
	name() string // with the version
	// prepare fetches the tests, and returns the groups that can run side by side.
	prepare(ctx context.Context, w *workspace) (groups []string, err error)
	// command runs a group, or one test of it, against a server.
	command(server, group, test, dir string) command
	// results reads what a command wrote to its directory.
	results(group, dir string) ([]result, error)
}

type command struct{ args, env []string }

type outcome int

const (
	failing outcome = iota
	passing
	skipping
)

type result struct {
	group, test   string
	outcome       outcome
	message       string // of a failure
	repeated      bool   // it passed only when it ran again alone
	alsoZooKeeper bool   // it fails with ZooKeeper too
}

// title names a test as the documentation does, such as TestCreate.testCreate.
func (r result) title() string {
	if r.test == "" || r.test == r.group {
		return r.group
	}
	group := strings.TrimSuffix(r.group, ".py")
	return group[strings.LastIndex(group, ".")+1:] + "." + strings.TrimSuffix(r.test, "()")
}

// The servers that the tests run against.
const (
	zabkeeper = "zabkeeper"
	zookeeper = "zookeeper"
)

// workspace is the directory bin/upstream, with all downloads that have no cache of their own, and with the logs.
type workspace struct {
	dir     string
	program string // zabkeeper
	jars    string // the class path of ZooKeeper
}

func newWorkspace(ctx context.Context) (*workspace, error) {
	bin, err := filepath.Abs("bin")
	if err != nil {
		return nil, err
	}
	w := &workspace{dir: filepath.Join(bin, "upstream"), program: filepath.Join(bin, "zabkeeper")}
	jars, err := output(exec.CommandContext(ctx, "systemtest/compatibility/zookeeper_jars.sh", zookeeperVersion))
	w.jars = strings.TrimSpace(jars)
	return w, err
}

// write writes an executable file below the directory.
func (w *workspace) write(name, text string) error {
	file := filepath.Join(w.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(text), 0o755)
}

// link creates a symbolic link below the workspace's directory. The suites use it to give zabkeeper the name
// zkServer.sh, because when zabkeeper is started under that name, it understands the command line of ZooKeeper's
// script.
func (w *workspace) link(target, name string) error {
	file := filepath.Join(w.dir, name)
	return errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.RemoveAll(file), os.Symlink(target, file))
}

// javaWrapper replaces java for tests that run "java -cp JARS -Da=b … org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg".
// Those of the C client also run "java … org.apache.zookeeper.ZooKeeperMain … ls /", until the server answers.
const javaWrapper = `#!/bin/sh
case "$*" in *ZooKeeperMain*) exec "$ZABKEEPER" ls / --server localhost:22181 --timeout 1s ;; esac
[ -z "$JAVA" ] || exec "$JAVA" "$@"
flags=$JVMFLAGS
for last; do
  case $last in -Dzookeeper.*|-Dznode.*|-Dreadonlymode.*|-Djava.security.auth.*) flags="$flags $last" ;; esac
done
JVMFLAGS=$flags exec "$ZABKEEPER" serve --zoocfg "$last"
`

func (w *workspace) writeJava() error { return w.write("java/java", javaWrapper) }

// javaEnvironment returns the environment in which the tests start zabkeeper through javaWrapper. For ZooKeeper, which
// uses the real java, it returns nil. The environment clears zabkeeper's setting "operators", because some tests expect
// that even clients on the server's machine must log in.
func (w *workspace) javaEnvironment(server string) []string {
	if server == zookeeper {
		return nil
	}
	return []string{"ZABKEEPER=" + w.program, "JVMFLAGS=-Dzookeeper.operators=", "PATH=" + filepath.Join(w.dir, "java") + ":" + os.Getenv("PATH")}
}

// output runs a command and returns its standard output. An error includes all that the command printed.
func output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(cmd.Args, " "), err, out, stderr.Bytes())
	}
	return string(out), err
}

// runAll runs the groups side by side against zabkeeper, and then each failed test alone.
func (w *workspace) runAll(ctx context.Context, s suite, groups []string, concurrency int) []result {
	all := make([][]result, len(groups))
	parallel.For(len(groups), concurrency, func(i int) { all[i] = w.runGroup(ctx, s, zabkeeper, groups[i], "") })
	var results []result
	for _, r := range all {
		results = append(results, r...)
	}
	parallel.For(len(results), 2, func(i int) {
		if r := &results[i]; r.outcome == failing {
			w.repeat(ctx, s, r)
		}
	})
	return results
}

// repeat runs a failed test alone, up to twice. If the test still fails, repeat runs it up to twice against ZooKeeper.
func (w *workspace) repeat(ctx context.Context, s suite, r *result) {
	passes := func(server string) bool {
		for range 2 {
			results := w.runGroup(ctx, s, server, r.group, r.test)
			failed := slices.IndexFunc(results, func(again result) bool {
				return again.outcome != passing && (r.test == "" || again.test == r.test)
			})
			if len(results) > 0 && failed < 0 {
				return true
			}
		}
		return false
	}
	if passes(zabkeeper) {
		r.outcome, r.repeated = passing, true
		return
	}
	r.alsoZooKeeper = !passes(zookeeper)
}

var unsafeCharacters = regexp.MustCompile(`[^\w.-]+`)

// runGroup runs a group of tests, or one of them. A group that reports nothing is one failed test without a name.
func (w *workspace) runGroup(ctx context.Context, s suite, server, group, test string) []result {
	if ctx.Err() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	suiteName, _, _ := strings.Cut(s.name(), " ")
	dir := filepath.Join(w.dir, "logs", suiteName, server, unsafeCharacters.ReplaceAllString(group+"."+test, "_"))
	err := runIsolated(ctx, dir, s.command(server, group, test, dir))
	results, reportErr := s.results(group, dir)
	if len(results) == 0 && (err != nil || reportErr != nil) {
		return []result{{group: group, test: test, message: fmt.Sprintf("%v, %v; see %s", err, reportErr, dir)}}
	}
	return results
}

// runIsolated runs a command in a directory that it creates, with the file "output" for what the command prints.
func runIsolated(ctx context.Context, dir string, c command) error {
	temporary := filepath.Join(dir, "tmp")
	defer os.RemoveAll(temporary) //nolint:errcheck // the next run removes it too
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(temporary, 0o755)); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		return err
	}
	defer log.Close() //nolint:errcheck // only people read it
	const start = `ip link set lo up && "$@"; exit $?`
	args := append([]string{"--net", "--pid", "--fork", "--kill-child", "--mount-proc", "--map-root-user", "sh", "-c", start, "sh"}, c.args...)
	cmd := exec.CommandContext(ctx, "unshare", args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	cmd.Env = append(append(os.Environ(), "TMPDIR="+temporary), c.env...)
	return cmd.Run()
}
