package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	processtools "github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

var errCrashed = errors.New("the process has crashed")

// crashingFS carries out a number of changes, and none after them.
type crashingFS struct {
	vfs.OS
	left *int
}

func (c crashingFS) step(do func() error) error {
	if *c.left--; *c.left < 0 {
		return errCrashed
	}
	return do()
}

func (c crashingFS) Create(name string) (f vfs.File, err error) {
	err = c.step(func() error { f, err = c.OS.Create(name); return err })
	return f, err
}

func (c crashingFS) Rename(from, to string) error {
	return c.step(func() error { return c.OS.Rename(from, to) })
}

func (c crashingFS) Remove(name string) error {
	return c.step(func() error { return c.OS.Remove(name) })
}

func (c crashingFS) SyncDir(dir string) error {
	return c.step(func() error { return c.OS.SyncDir(dir) })
}

func TestServerKnowsItsTextAfterACrashAtEachPoint(t *testing.T) {
	const (
		one   = "server.1=a:1:2:participant;a:2181\n"
		two   = one + "server.2=b:1:2:participant;b:2181\n"
		three = two + "server.3=c:1:2:participant;c:2181\n"
	)
	update := func(f *dynamicFile, text string) error {
		members, err := wire.ParseEnsemble(text)
		require.NoError(t, err)
		return f.update(1, members)
	}
	found := map[string]bool{}
	for steps, crashed := 0, true; crashed; steps++ {
		dir := t.TempDir()
		record := ownTextRecordIn(dir)
		f := &dynamicFile{fs: vfs.OS{}, own: record, path: filepath.Join(dir, "dynamic"), lastText: one}
		require.NoError(t, os.WriteFile(f.path, []byte(one), 0o600))
		require.NoError(t, update(f, two))
		f.fs = crashingFS{left: new(steps)}
		f.own.fs = f.fs
		crashed = errors.Is(update(f, three), errCrashed)

		text, err := os.ReadFile(f.path)
		require.NoError(t, err)
		found[string(text)] = true
		require.True(t, record.has(string(text)), "after %d steps", steps)
		require.Equal(t, crashed && record.has(two), record.has(two), "a finished update forgets the earlier text")
		require.NoError(t, record.forgetAllBut(string(text)))
		for _, other := range []string{one, two, three} {
			require.Equal(t, other == string(text), record.has(other), "after %d steps and a start:\n%s", steps, other)
		}
	}
	require.Equal(t, map[string]bool{two: true, three: true}, found)
}

func TestDynamicFileThroughRestarts(t *testing.T) {
	t.Chdir(t.TempDir())
	ports, err := processtools.FreePorts(9)
	require.NoError(t, err)
	var lines []string
	for i, role := range []string{"participant", "observer", "observer"} {
		lines = append(lines, fmt.Sprintf("server.%d=127.0.0.1:%d:%d:%s;127.0.0.1:%d\n", i+1, ports[3*i], ports[3*i+1], role, ports[3*i+2]))
	}
	two, three := strings.Join(lines[:2], ""), strings.Join(lines, "")
	require.NoError(t, os.Mkdir("data", 0o700))
	writeFiles(t, ".", map[string]string{"data/myid": "1", "dynamic": lines[0],
		"zoo.cfg": "dataDir=data\ninitLimit=5\nsyncLimit=2\nreconfigEnabled=true\nstandaloneEnabled=false\nskipACL=yes\n" +
			"admin.enableServer=false\ndynamicConfigFile=dynamic\n"})
	file := func() string {
		text, err := os.ReadFile("dynamic")
		require.NoError(t, err)
		return string(text)
	}
	whileServing := func(do func(*client.Client)) {
		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan error)
		go func() { stopped <- Serve(ctx, Flags{ZooCfg: "zoo.cfg"}, Environment{Stdout: io.Discard}) }()
		defer func() {
			stop()
			assert.NoError(t, <-stopped)
		}()
		zk := processes.Connect(t, client.Options{Servers: []string{fmt.Sprint("127.0.0.1:", ports[2])}})
		do(zk)
		require.NoError(t, zk.Close(t.Context()))
	}

	whileServing(func(zk *client.Client) {
		for _, line := range lines[1:] {
			_, _, err := zk.Reconfig(t.Context(), client.Reconfig{Joining: []string{strings.TrimSpace(line)}, IfConfig: client.AnyConfig})
			require.NoError(t, err)
		}
	})
	require.Equal(t, three, file(), "a server updates the file before it stops")

	writeFiles(t, ".", map[string]string{"dynamic": two}) // as after a crash before the last update
	require.NoError(t, ownTextRecordIn("data").set(two))
	whileServing(func(*client.Client) {
		processes.Eventually(t, "the file follows the members", func() bool { return file() == three })
	})

	writeFiles(t, ".", map[string]string{"dynamic": two}) // now an operator has put it back
	whileServing(func(zk *client.Client) {
		processes.Eventually(t, "the members follow the file", func() bool {
			members, _, err := zk.Get(t.Context(), "/zookeeper/config")
			return err == nil && !strings.Contains(string(members), "server.3")
		})
	})
}
