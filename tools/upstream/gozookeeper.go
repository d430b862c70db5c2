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
	"strings"
)

// goZooKeeper is the suite with the tests of the Go client go-zookeeper/zk.
type goZooKeeper struct {
	w       *workspace
	program string // the compiled tests
}

func (*goZooKeeper) name() string { return "go-zookeeper" }

// zkServer runs ZooKeeper as its zkServer.sh does.
const zkServer = `#!/bin/sh
exec java -cp "$ZOOKEEPER_CLASSPATH" $SERVER_JVMFLAGS org.apache.zookeeper.server.quorum.QuorumPeerMain "$2"
`

func (s *goZooKeeper) prepare(ctx context.Context, w *workspace) ([]string, error) {
	s.w, s.program = w, filepath.Join(w.dir, "go-zookeeper.test")
	source, err := copyGoZooKeeper(ctx, filepath.Join(w.dir, "go-zookeeper", "source"))
	if err != nil {
		return nil, err
	}
	build := exec.CommandContext(ctx, "go", "test", "-c", "-o", s.program, ".")
	build.Dir = source
	if _, err := output(build); err != nil {
		return nil, err
	}
	if err := errors.Join(w.write("go-zookeeper/zookeeper/zkServer.sh", zkServer), w.link(w.program, "go-zookeeper/zabkeeper/zkServer.sh")); err != nil {
		return nil, err
	}
	list, err := output(exec.CommandContext(ctx, s.program, "-test.list", "^Test"))
	return strings.Fields(list), err
}

// Before a test begins, it waits until its server answers srvr with a date in the format of ZooKeeper 3.5. Newer
// versions write dates in another way, so our copy of the tests is patched to wait only for the line with the mode.
const (
	waitsForDate = "_, ok := FLWSrvr(serverAddrs, time.Second)"
	waitsForMode = `ok := true
		for _, address := range serverAddrs {
			answer, err := fourLetterWord(address, "srvr", time.Second)
			ok = ok && err == nil && strings.Contains(string(answer), "Mode: ")
		}`
)

// copyGoZooKeeper copies the sources from the module cache.
func copyGoZooKeeper(ctx context.Context, dir string) (string, error) {
	cached, err := output(exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/go-zookeeper/zk"))
	if err != nil {
		return "", err
	}
	if err := os.RemoveAll(dir); err != nil {
		return "", err
	}
	if err := os.CopyFS(dir, os.DirFS(strings.TrimSpace(cached))); err != nil {
		return "", err
	}
	file := filepath.Join(dir, "server_help_test.go")
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	if !bytes.Contains(text, []byte(waitsForDate)) {
		return "", fmt.Errorf("%s does not wait for its servers with %q", file, waitsForDate)
	}
	return dir, os.WriteFile(file, bytes.Replace(text, []byte(waitsForDate), []byte(waitsForMode), 1), 0o644)
}

func (s *goZooKeeper) command(server, group, _, _ string) command {
	return command{[]string{s.program, "-test.v", "-test.timeout=300s", "-test.run=^" + group + "$"},
		[]string{"ZOOKEEPER_BIN_PATH=" + filepath.Join(s.w.dir, "go-zookeeper", server), "ZOOKEEPER_CLASSPATH=" + s.w.jars, "ZK_VERSION=" + zookeeperVersion}}
}

var (
	goResult = regexp.MustCompile(`(?m)^--- (PASS|FAIL|SKIP): (\S+)`)
	goReason = regexp.MustCompile(`(?m)^ +\w+_test\.go:\d+: (.*)$`)
)

func (*goZooKeeper) results(group, dir string) ([]result, error) {
	text, err := os.ReadFile(filepath.Join(dir, "output"))
	if err != nil {
		return nil, err
	}
	found := goResult.FindSubmatch(text)
	if found == nil {
		return nil, errors.New("the test printed no result")
	}
	r := result{group: group, test: group, outcome: map[string]outcome{"PASS": passing, "SKIP": skipping}[string(found[1])]}
	if reasons := goReason.FindAllSubmatch(text, -1); r.outcome == failing && reasons != nil {
		r.message = string(reasons[len(reasons)-1][1])
	}
	return []result{r}, nil
}
