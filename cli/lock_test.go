package cli

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestLockPassesTheStatusOn(t *testing.T) {
	_, addr := newServer(t)
	notes := filepath.Join(t.TempDir(), "notes")
	require.NoError(t, os.WriteFile(notes, []byte("text"), 0o644))
	for _, test := range []struct {
		command []string
		status  int
		stdout  string
		stderr  string
	}{
		{[]string{"true"}, 0, "", ""},
		{[]string{"sh", "-c", "cat; exit 7"}, 7, "typed", ""},
		{[]string{"--", "sh", "-c", "test $ZABKEEPER_FENCING_TOKEN -gt 0 && echo -n yes"}, 0, "yes", ""},
		{[]string{"sh", "-c", "kill -TERM $$"}, 143, "", ""},
		{[]string{"no-such-command"}, 127, "", "not found"},
		{[]string{notes}, 126, "", "permission denied"},
		{nil, 2, "", "give a PATH and a COMMAND"},
		{[]string{"--"}, 2, "", "give a PATH and a COMMAND"},
	} {
		for _, verb := range []string{"lock", "elect"} {
			status, stdout, stderr := run("typed", append([]string{verb, "--server", addr, "/" + verb}, test.command...)...)
			if status != test.status || stdout != test.stdout || !strings.Contains(stderr, test.stderr) {
				t.Errorf("%s %q: got %d %q %q, want %d %q %q",
					verb, test.command, status, stdout, stderr, test.status, test.stdout, test.stderr)
			}
		}
	}
}

// TestNamesArePrintable: others see them in their lists.
func TestNamesArePrintable(t *testing.T) {
	for _, command := range []string{"lock", "elect"} {
		status, _, stderr := run("", command, "--name", "a\nb", "/x", "true")
		if status != console.StatusUsage || !strings.Contains(stderr, `--name "a\nb"`) {
			t.Errorf("%s: got %d, %s", command, status, stderr)
		}
	}
}

func TestLockTaken(t *testing.T) {
	_, addr := newServer(t)
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{addr}})
	require.NoError(t, err)
	defer c.Close(t.Context())
	reader, err := recipes.NewRWLock(c, "/l", recipes.LockOptions{Identifier: "anna"}).Read().Acquire(t.Context())
	require.NoError(t, err)
	for _, test := range []struct {
		flags  string
		status int
		want   string
	}{
		{"--try", 124, "/l is taken"},
		{"--read --try", 0, ""},
		{"--read -n 2", console.StatusUsage, "--leases cannot be combined with --read"},
		{"-n 0", console.StatusUsage, "at least 1"},
	} {
		args := append(append([]string{"lock", "--server", addr}, strings.Fields(test.flags)...), "/l", "true")
		if status, _, stderr := run("", args...); status != test.status || !strings.Contains(stderr, test.want) {
			t.Errorf("%s: got %d %q, want %d %q", test.flags, status, stderr, test.status, test.want)
		}
	}
	withShortTimeout(t, func(timeout string) (bool, string) {
		status, _, stderr := run("", "lock", "--server", addr, "--timeout", timeout, "/l", "true")
		return status == 124 && strings.Contains(stderr, "waiting for /l, 1 ahead") && strings.Contains(stderr, "within "+timeout),
			fmt.Sprint(status, " ", stderr)
	})
	if status, stdout, _ := run("", "elect", "--list", "--server", addr, "/l"); status != 0 || stdout != "anna leads\n" {
		t.Errorf("got %d %q, want the holder", status, stdout)
	}
	assert.NoError(t, reader.Release(t.Context()))
	if status, _, stderr := run("", "lock", "--server", addr, "-n", "2", "/s", "true"); status != 0 {
		t.Errorf("semaphore: got %d %s", status, stderr)
	}
	status, _, stderr := run("", "lock", "--server", addr, "-n", "3", "/s", "true")
	if status != 125 || !strings.Contains(stderr, "/s has 2") {
		t.Errorf("semaphore of another size: got %d %s", status, stderr)
	}
}

// runWithFile is like run, but standard error is a file, to which the command
// and zabkeeper can write at the same time.
func runWithFile(t *testing.T, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	errs, err := os.Create(filepath.Join(t.TempDir(), "errors"))
	require.NoError(t, err)
	defer errs.Close()
	var out bytes.Buffer
	status = Execute(args, strings.NewReader(""), &out, errs)
	return status, out.String(), readFile(t, errs.Name())
}

// expireWhen changes to a new directory, and expires all sessions once the command has created a file there.
func expireWhen(t *testing.T, s *clienttest.Server, file string) {
	t.Helper()
	t.Chdir(t.TempDir())
	file, err := filepath.Abs(file)
	require.NoError(t, err)
	go func() {
		for _, err := os.Stat(file); err != nil; _, err = os.Stat(file) {
			if t.Context().Err() != nil {
				return
			}
			time.Sleep(time.Millisecond)
		}
		s.Expire()
	}()
}

// TestLockLost expires the session while the command runs: the command gets TERM,
// and KILL if it ignores that.
func TestLockLost(t *testing.T) {
	for _, test := range []struct{ trap, grace, want string }{{"echo -n termed; exit", "1m", "termed"}, {"", "200ms", ""}} {
		s, addr := newServer(t)
		expireWhen(t, s, "runs")
		status, stdout, stderr := runWithFile(t, "lock", "--server", addr, "--grace", test.grace, "/l",
			"sh", "-c", "trap '"+test.trap+"' TERM; : >runs; while :; do sleep 0.05; done")
		if status != 123 || stdout != test.want || !strings.Contains(stderr, "/l is lost") {
			t.Errorf("got %d %q %q, want 123 %q", status, stdout, stderr, test.want)
		}
	}
}

// TestElectRejoinsTheElection expires the session of a leader: it leads again with a new
// session, until its command ends by itself.
func TestElectRejoinsTheElection(t *testing.T) {
	s, addr := newServer(t)
	expireWhen(t, s, "mark")
	status, stdout, stderr := runWithFile(t, "elect", "--server", addr, "/e",
		"sh", "-c", "echo -n lead; test -e mark && exit 5; : >mark; while :; do sleep 0.05; done")
	if status != 5 || stdout != "leadlead" || strings.Count(stderr, "elected at /e") != 2 {
		t.Errorf("got %d %q %q, want 5 after leading twice", status, stdout, stderr)
	}
}

func TestTheJobGetsTheClusterAndNoPassword(t *testing.T) {
	_, addr := newServer(t)
	t.Setenv("ZABKEEPER_SERVERS", "")
	t.Setenv("ZABKEEPER_AUTH", "digest:bob:own")
	for _, verb := range []string{"lock", "elect"} {
		status, stdout, stderr := run("", verb, "--server", addr+"/app", "--auth", "digest:anna:hidden-word", "/l", "env")
		require.Zero(t, status, stderr)
		assert.Subset(t, strings.Split(stdout, "\n"), []string{"ZABKEEPER_SERVERS=" + addr + "/app", "ZABKEEPER_AUTH=digest:bob:own"})
		assert.NotContains(t, stdout, "hidden-word")
	}
}

func TestLockHintsOnlyAtAServerFlagThatMayBeItsOwn(t *testing.T) {
	const hint = "put it before the path"
	_, addr := newServer(t)
	t.Setenv("ZABKEEPER_SERVERS", addr)
	_, _, stderr := run("", "lock", "/l", "--", "true", "--server", addr)
	assert.Contains(t, stderr, hint)
	_, _, stderr = run("", "lock", "--server", addr, "/l", "--", "true", "--server", addr)
	assert.NotContains(t, stderr, hint)
	_, _, stderr = run("", "lock", "/l", "--", filepath.Join(t.TempDir(), "zabkeeper"), "put", "--server", addr)
	assert.NotContains(t, stderr, hint)
}

// With Go's default, most of a hundred waiters collect garbage just when it is their turn.
func TestLockCollectsGarbageLate(t *testing.T) {
	const goDefault = 100
	_, addr := newServer(t)
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(debug.SetGCPercent(goDefault))
	succeed(t, "lock", "--server", addr, "/l", "true")
	require.Greater(t, debug.SetGCPercent(goDefault), goDefault)
}

func TestLockListsAllHoldersAndWaiters(t *testing.T) {
	at := embedded.Start(t)
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{at}})
	require.NoError(t, err)
	defer c.Close(t.Context())
	for _, reader := range []string{"anna", "ben"} {
		_, err := recipes.NewRWLock(c, "/l", recipes.LockOptions{Identifier: reader}).Read().Acquire(t.Context())
		require.NoError(t, err)
	}
	ctx, giveUp := context.WithCancel(t.Context())
	waits, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		announce := sync.OnceFunc(func() { close(waits) })
		_, err := recipes.NewLock(c, "/l", recipes.LockOptions{Identifier: "carl", Waiting: func(int) { announce() }}).Acquire(ctx)
		assert.ErrorIs(t, err, context.Canceled)
	}()
	<-waits
	_, stdout, stderr := run("", "lock", "--server", at, "--list", "/l")
	assert.Equal(t, "anna holds\nben holds\ncarl waits\n", stdout, stderr)
	_, stdout, stderr = run("", "lock", "--server", at, "--list", "/l/")
	assert.Equal(t, "anna holds\nben holds\ncarl waits\n", stdout, stderr)
	_, stdout, stderr = run("", "lock", "--server", at, "--list", "-o", "json", "/l")
	details := fmt.Sprintf(`"session":"0x%x","joined":"20[^"]+","address":"127.0.0.1:\d+"`, c.SessionID())
	assert.Regexp(t, fmt.Sprintf(`^\[{"name":"anna","holds":true,%s},{"name":"ben","holds":true,%[1]s},{"name":"carl","holds":false,%[1]s}]`, details),
		stdout, stderr)
	_, stdout, stderr = run("", "lock", "--server", at, "--list", "-l", "/l")
	assert.Regexp(t, fmt.Sprintf(`^NAME +STATE +SESSION +JOINED +ADDRESS\nanna +holds +0x%x +20\S+ +127.0.0.1:\d+\n`, c.SessionID()), stdout, stderr)
	_, stdout, stderr = run("", "lock", "--server", at, "--list", "-o", "json", "/none")
	assert.JSONEq(t, `[]`, stdout, stderr)
	giveUp()
	<-ended
}

func TestLockListsTheLocksOfASubtree(t *testing.T) {
	at := embedded.Start(t)
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{at}})
	require.NoError(t, err)
	defer c.Close(t.Context())
	_, err = recipes.NewLock(c, "/all/a/deep", recipes.LockOptions{Identifier: "anna"}).Acquire(t.Context())
	require.NoError(t, err)
	_, err = recipes.NewSemaphore(c, "/all/b", 1, recipes.LockOptions{Identifier: "ben"}).Acquire(t.Context())
	require.NoError(t, err)
	_, err = c.Create(t.Context(), "/all/members/m-", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential, Parents: true})
	require.NoError(t, err)
	ctx, giveUp := context.WithCancel(t.Context())
	waits, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		announce := sync.OnceFunc(func() { close(waits) })
		_, err := recipes.NewSemaphore(c, "/all/b", 1, recipes.LockOptions{Identifier: "carl", Waiting: func(int) { announce() }}).Acquire(ctx)
		assert.ErrorIs(t, err, context.Canceled)
	}()
	<-waits
	const want = "/all/a/deep anna holds\n/all/b ben holds\n/all/b carl waits\n"
	status, stdout, stderr := run("", "lock", "--server", at, "--list", "-R", "/")
	assert.Equal(t, want, stdout, stderr)
	assert.Zero(t, status)

	run("create /all/secret x ip:10.0.0.1:cdrwa\n", "cli", at)
	status, stdout, stderr = run("", "lock", "--server", at, "--list", "-R", "/all")
	assert.Equal(t, want, stdout)
	assert.Contains(t, stderr, "no permission to read 1 node (/all/secret)")
	assert.Equal(t, 125, status)

	_, err = c.Create(t.Context(), "/curator/leases/_c_0a1b-lease-", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential, Parents: true})
	require.NoError(t, err)
	status, _, stderr = run("", "lock", "--server", at, "--list", "-R", "/curator")
	assert.Contains(t, stderr, "Curator's semaphores do not show who holds and who waits: 1 node (/curator/leases/")
	assert.NotContains(t, stderr, "no participants")
	assert.Equal(t, 125, status)
	giveUp()
	<-ended
}
