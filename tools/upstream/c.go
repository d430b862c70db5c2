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
)

// cClient is the suite with the tests of ZooKeeper's C client that use a server. They come out of Debian's source package.
type cClient struct {
	w    *workspace
	dir  string
	java string // the path of the real java, not of the script that replaces it
}

// cServer stands in for ZooKeeper's zkServer.sh, as far as the tests with three servers need it. It cannot read
// clientPort from the configuration file, because ZooKeeper moves that setting to another file. So it computes the port
// in the same way as those tests do.
const cServer = `#!/bin/bash
case $1 in
start) "$JAVA" -cp "$CLASSPATH" $SERVER_JVMFLAGS org.apache.zookeeper.server.quorum.QuorumPeerMain "$2" &>"$2.log" & echo $! >"$2.pid" ;;
stop) kill "$(cat "$2.pid")" ;;
status) exec 3<>"/dev/tcp/localhost/$((4000 + $(basename "$2" .conf)))" && echo srvr >&3 && cat <&3 ;;
esac
`

func (*cClient) name() string { return "c" }

func (s *cClient) prepare(ctx context.Context, w *workspace) ([]string, error) {
	s.w, s.dir = w, filepath.Join(w.dir, "c")
	if _, err := output(exec.CommandContext(ctx, "tools/upstream/build_c_tests.sh", s.dir)); err != nil {
		return nil, err
	}
	java, err := exec.LookPath("java")
	s.java = java
	err = errors.Join(err, w.writeJava(), w.link(w.program, "c/servers/zabkeeper/zkServer.sh"), w.write("c/servers/zookeeper/zkServer.sh", cServer))
	if err != nil {
		return nil, err
	}
	return s.tests()
}

var (
	cSuite = regexp.MustCompile(`CPPUNIT_TEST_SUITE\((\w+)\)`)
	cTest  = regexp.MustCompile(`CPPUNIT_TEST\((\w+)\)`)
)

// tests returns all tests, such as Zookeeper_multi::testCreate. Each runs alone, because a failed assertion in a callback ends
// the process.
func (s *cClient) tests() ([]string, error) {
	var tests []string
	for _, file := range []string{"TestClient", "TestClientRetry", "TestMulti", "TestReadOnlyClient", "TestReconfigServer"} { // as in build_c_tests.sh
		text, err := os.ReadFile(filepath.Join(s.dir, "tests", file+".cc"))
		if err != nil {
			return nil, err
		}
		suite := cSuite.FindSubmatch(text)
		if suite == nil {
			return nil, fmt.Errorf("%s.cc has no tests", file)
		}
		for _, test := range cTest.FindAllSubmatch(text, -1) {
			tests = append(tests, string(suite[1])+"::"+string(test[1]))
		}
	}
	return tests, nil
}

func (s *cClient) command(server, group, _, _ string) command {
	// The tests with three servers write into ZKROOT, so each run gets its own.
	const start = `mkdir root && ln -s "$0" root/bin && ZKROOT=$PWD/root exec "$@"`
	env := append(s.w.javaEnvironment(zabkeeper), "CLASSPATH="+s.w.jars)
	if server == zookeeper {
		env = append(env, "JAVA="+s.java)
	}
	return command{[]string{"sh", "-c", start, filepath.Join(s.dir, "servers", server), filepath.Join(s.dir, "zktest"), group}, env}
}

var cReason = regexp.MustCompile(`(?m)^\S+\.cc:\d+: Assertion: (.*)`)

func (*cClient) results(group, dir string) ([]result, error) {
	text, err := os.ReadFile(filepath.Join(dir, "output"))
	if err != nil {
		return nil, err
	}
	r := result{group: group, test: group}
	if bytes.Contains(text, []byte("\nOK (1)\n")) {
		r.outcome = passing
	} else if reason := cReason.FindSubmatch(text); reason != nil {
		r.message = string(reason[1])
	}
	return []result{r}, nil
}
