package cli

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) {
	return 0, &os.PathError{Op: "write", Path: "/dev/stdout", Err: syscall.ENOSPC}
}

func TestLostOutputIsAFailure(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	run("", "create", "/a", "data")
	for _, line := range []string{"get /a", "read /a", "ls -R -o yaml /", "getAcl -o json /a", "tree /", "create /b", "cli", "export", "status",
		"word srvr", "version", "--version", "help", "get --help", "completion bash", "clusters"} {
		var stderr bytes.Buffer
		status := Execute(strings.Fields(line), strings.NewReader("get /a\n"), fullDisk{}, &stderr)
		if status != 1 || !strings.Contains(stderr.String(), "the output is incomplete: write /dev/stdout: "+syscall.ENOSPC.Error()) {
			t.Errorf("%s: exit status %d, %q", line, status, &stderr)
		}
	}
}

// TestMistypedArgumentsAreRefused gives each command an unknown flag, and each one without arguments an argument.
func TestMistypedArgumentsAreRefused(t *testing.T) {
	longtests.SkipUnderRace(t)
	var try func(c *cobra.Command)
	try = func(c *cobra.Command) {
		mistakes := []string{"--mistyped"}
		if !strings.Contains(c.Use, " ") {
			mistakes = append(mistakes, "mistyped")
		}
		for _, mistake := range mistakes {
			if c.DisableFlagParsing {
				continue // ZooKeeper's scripts have their own syntax
			}
			line := append(strings.Fields(c.CommandPath())[1:], mistake)
			if status, _, stderr := run("", line...); status == 0 || !strings.Contains(stderr, "--help") {
				t.Errorf("%v: exit status %d, %q", line, status, stderr)
			}
		}
		for _, sub := range c.Commands() {
			try(sub)
		}
	}
	try(newRootCommand(&cluster.Environment{Cluster: &cluster.Flags{}}))
}

func TestMistypedFilesAreRefused(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("input.txt", nil, 0o600))
	for line, want := range map[string]string{
		"import /var/lib/zookeper":       "there is no file or directory /var/lib/zookeper",
		"import exprot.json":             "there is no file or directory exprot.json",
		"import input.txt":               "the input is empty",
		"import input.txt /app":          "nothing to import: the input is empty",
		"cli input.txt":                  "write < input.txt",
		"cli 127.0.0.1 2181 ./input.txt": "write < ./input.txt",
	} {
		if status, _, stderr := run("", strings.Fields(line)...); status == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit status %d, %q", line, status, stderr)
		}
	}
}

func TestMistakesThatLookLikeSuccess(t *testing.T) {
	server := embedded.Start(t)
	for line, want := range map[string]string{
		"stauts --help":                            "did you mean status?",
		"node lst --help":                          "did you mean list?",
		"--version x":                              `unknown command "x"`,
		"simulate --seeds 1 --minutes -1":          "cannot be negative",
		"diff " + server + "/ap " + server + "/ap": "nothing to compare",
	} {
		if status, _, stderr := run("", strings.Fields(line)...); status == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit status %d, %q", line, status, stderr)
		}
	}
	for _, line := range []string{"--help get", "node --help", "node add 4 --help", "diff " + server + " " + server} {
		if status, _, stderr := run("", strings.Fields(line)...); status != 0 {
			t.Errorf("%s: exit status %d, %q", line, status, stderr)
		}
	}
}

func TestHostAndPortAsTwoWords(t *testing.T) {
	host, port, _ := net.SplitHostPort(embedded.Start(t))
	if status, stdout, stderr := run("create f\nappend f hello\n", "cli", host, port); status != 0 {
		t.Fatalf("exit status %d: %s%s", status, stdout, stderr)
	}
	if _, stdout, stderr := run("", "cli", host, port+"/f", "--timeout", "1m", "read", "/"); stdout != "hello\n" {
		t.Errorf("got %q, %q", stdout, stderr)
	}
}

func TestIgnoredInputIsNamed(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	file := filepath.Join(t.TempDir(), "input")
	for text, warned := range map[string]bool{"": false, "data": true} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		in, err := os.Open(file)
		require.NoError(t, err)
		var stdout, stderr bytes.Buffer
		Execute([]string{"create", "-s", "/k"}, in, &stdout, &stderr)
		_ = in.Close()
		if strings.Contains(stderr.String(), "standard input is not stored") != warned {
			t.Errorf("input %q: %q", text, &stderr)
		}
	}
}

func TestStatTellsDeniedFromMissing(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "", "create /secret data ip:192.0.2.1:r")
	for line, want := range map[string]int{
		"stat /": 0, "stat /missing": 1, "cli stat /missing": 1, "stat /secret": 4, "cli stat /secret": 4,
		"stat --auth unknown:a /missing": 4, "get /secret": 1,
	} {
		runAt(t, at, want, "", line)
	}
	status, _, _ := asLink(t, at, "", "stat", "/secret")
	require.Equal(t, 1, status)
}

func TestHardQuotaRefusesByDefault(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "create /team\nsetquota -N 2 /team\ncreate /team/a", "cli")
	require.Contains(t, runAt(t, at, 1, "", "create /team/b"), "quota")
}
