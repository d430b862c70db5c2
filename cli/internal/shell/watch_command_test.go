package shell

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func needShell(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("needs sh; 'make test' runs this test on Linux")
	}
}

func TestWatchRunsItsCommandWithNewerData(t *testing.T) {
	needShell(t)
	command := []string{"sh", "-c", `echo "$ZABKEEPER_CHANGE $ZABKEEPER_VERSION $(cat)"`}
	for name, test := range map[string]struct {
		now  value
		want string
	}{
		"changed again": {value{data: []byte("new"), stat: client.Stat{Czxid: 5, Mzxid: 6, Version: 1}}, "created 1 new\nchanged 1 new\ndeleted  \n"},
		"gone":          {value{err: client.ErrNoNode}, "deleted  \n"},
		"unreadable":    {value{err: client.ErrNoAuth}, "deleted  \n"},
	} {
		var out strings.Builder
		sh := newShell(&cluster.Environment{Stdout: &out, Stderr: io.Discard})
		w := &watcher{sh: sh, nodes: map[string]nodeState{}, denied: map[string]bool{}}
		w.report = func(c change) error { return (&watchJob{sh: sh, command: command}).runFor(t.Context(), c) }
		values := &readAhead{planned: []string{"/a", "/a"}, values: map[string]value{"/a": test.now}}
		for i, kind := range []client.EventType{client.EventCreated, client.EventDataChanged, client.EventDeleted} {
			require.NoError(t, w.event(t.Context(), client.Event{Type: kind, Path: "/a", Zxid: int64(5 + i)}, values), name)
		}
		assert.Equal(t, test.want, out.String(), name)
	}
}

// A slow command must not spend minutes on a burst, while later changes wait.
func TestCommandRunsOnceForABurst(t *testing.T) {
	needShell(t)
	var out strings.Builder
	sh := newShell(&cluster.Environment{Stdout: &out, Stderr: io.Discard})
	w := &watcher{sh: sh, nodes: map[string]nodeState{}}
	reported := 0
	w.report = func(c change) error {
		reported++
		return (&watchJob{sh: sh, command: []string{"sh", "-c", "echo $ZABKEEPER_VERSION"}}).runFor(t.Context(), c)
	}
	// changes reports a batch with the changes from first to last, for which the watcher has read the given version.
	changes := func(first, last int64, version int32) {
		now := value{stat: client.Stat{Mzxid: int64(version), Version: version}}
		values := &readAhead{
			planned: slices.Repeat([]string{"/a"}, int(last-first+1)),
			values:  map[string]value{"/a": now},
		}
		for z := first; z <= last; z++ {
			require.NoError(t, w.event(t.Context(), client.Event{Type: client.EventDataChanged, Path: "/a", Zxid: z}, values))
		}
	}
	changes(1, 40, 40)
	require.Equal(t, "40\n", out.String())
	require.Equal(t, 40, reported, "printed output has every change")

	out.Reset()
	changes(41, 50, 55)
	changes(51, 54, 56) // the last run had these
	changes(55, 60, 65)
	changes(61, 70, 75)
	require.Equal(t, "55\n65\n75\n", out.String(), "it also runs for a znode that never rests")
}

func TestWatchKeepsItsLogins(t *testing.T) {
	servers := embedded.StartCluster(t, 1)
	owner, err := client.Dial(t.Context(), client.Options{
		Servers:    servers.Addresses(),
		Digest:     &client.Digest{User: "app", Password: "secret"},
		DefaultACL: client.CreatorACL(),
	})
	require.NoError(t, err)
	defer owner.Close(t.Context())
	put := func(data string) {
		_, err := owner.Put(t.Context(), "/a", []byte(data), client.CreateOptions{})
		require.NoError(t, err)
	}
	put("first")

	shown, out := io.Pipe()
	sh := newShell(&cluster.Environment{Stdout: out, Stderr: out, Cluster: &cluster.Flags{}})
	sh.timeout, sh.sessionTimeout, sh.format = time.Minute, 40*time.Second, console.Text
	sh.cluster, err = sh.flags.Find(servers.Addresses()[0])
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	require.NoError(t, sh.connect(ctx))
	var watching sync.WaitGroup
	defer watching.Wait()
	defer shown.Close()
	defer stop()
	watching.Go(func() {
		defer sh.disconnect()
		assert.NoError(t, sh.execute(ctx, "addauth digest app:secret"))
		_ = sh.execute(ctx, "watch --initial /a")
	})
	lines := bufio.NewScanner(shown)
	expect := func(want string) {
		t.Helper()
		for lines.Scan() && strings.HasPrefix(lines.Text(), "zabkeeper: ") { // about an outage, on a slow machine
		}
		require.Equal(t, want, lines.Text())
	}
	expect("created /a first")
	for _, data := range []string{"second", "third"} {
		servers.Expire(sh.client.SessionID()) // watch replaces its client only after its next line was read
		put(data)
		expect("the session expired; continuing with a new one")
		expect("changed /a " + data)
	}
}

func TestWatchPassesItsClusterOn(t *testing.T) {
	needShell(t)
	address := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", "")
	for name, test := range map[string]struct{ flag, argument string }{
		"--server":            {flag: address + "/zookeeper"},
		"the argument of cli": {argument: address + "/zookeeper"},
	} {
		t.Run(name, func(t *testing.T) {
			flags, line := &cluster.Flags{}, &cobra.Command{}
			flags.AddTo(line)
			require.NoError(t, line.Flags().Set("server", test.flag))
			shown, out := io.Pipe()
			sh := newShell(&cluster.Environment{Stdout: out, Stderr: io.Discard, Cluster: flags})
			sh.timeout, sh.sessionTimeout, sh.format = time.Minute, 40*time.Second, console.Text
			var err error
			sh.cluster, err = flags.Find(test.argument)
			require.NoError(t, err)
			ctx, stop := context.WithCancel(t.Context())
			var watching sync.WaitGroup
			defer watching.Wait()
			defer shown.Close()
			defer stop()
			require.NoError(t, sh.connect(ctx))
			watching.Go(func() {
				defer sh.disconnect()
				out.CloseWithError(sh.execute(ctx, "watch --initial /quota -- sh -c 'echo $ZABKEEPER_SERVERS'"))
			})
			servers, err := bufio.NewReader(shown).ReadString('\n')
			require.NoError(t, err)
			require.Equal(t, address+"/zookeeper\n", servers)
		})
	}
}

func TestWatchRunsAScriptWithoutInterpreter(t *testing.T) {
	needShell(t)
	script := filepath.Join(t.TempDir(), "reload")
	require.NoError(t, os.WriteFile(script, []byte(`echo "$1 $(cat)"`), 0o700))
	var out strings.Builder
	sh := newShell(&cluster.Environment{Stdout: &out, Stderr: io.Discard})
	job := &watchJob{sh: sh, command: []string{script, "new"}}
	require.NoError(t, job.runFor(t.Context(), change{Change: "changed", Path: "/a", read: &value{data: []byte("data")}}))
	assert.Equal(t, "new data\n", out.String())
}

func TestWatchRefusesAMisspeltCommandAtOnce(t *testing.T) {
	for _, name := range []string{"no-such-program", "./no-such-script"} {
		_, err := newWatchJob(nil, []string{name})
		require.ErrorContains(t, err, "cannot run "+name)
	}
}
