package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

const dashRefusal = "write ./-"

func TestEveryFlagRefusesADash(t *testing.T) {
	longtests.SkipUnderRace(t)
	takesDash := map[string]string{
		"create --file": "a stream", "put --file": "a stream", "set --file": "a stream",
		"find --data": "text", "ls --after": "a name", "ls --prefix": "a name",
		"chat --name": "a name", "chat --room": "a name",
		"lock --name": "a name", "elect --name": "a name",
	}
	forEachFlag(func(command []string, f *pflag.Flag) {
		name := strings.Join(command, " ") + " --" + f.Name
		_, err := flagWarnings(append(command, "--"+f.Name+"=-")...)
		assert.Equal(t, takesDash[name] != "", err == nil, "%s: %v", name, err)
	})
}

func TestEveryArgumentRefusesADash(t *testing.T) {
	for _, c := range leafCommands() {
		if ownArguments(c) == "" {
			assert.ErrorContains(t, refusalOf(append(strings.Fields(nameOf(c)), "a", "-")...), dashRefusal, nameOf(c))
		}
	}
}

func TestDashCreatesNoFile(t *testing.T) {
	t.Chdir(t.TempDir())
	_, at := newServer(t)
	t.Setenv("ZABKEEPER_SERVERS", at)
	for _, line := range []string{
		"backup create -", "backup verify -", "backup restore -", "cert --dir -", "manual -", "cli --ca - ls /",
		"cli reconfig -file -", "zkServer.sh --config - status", "zkServer.sh status -",
	} {
		status, _, stderr := run("", strings.Fields(line)...)
		assert.Equal(t, console.StatusUsage, status, line)
		assert.Contains(t, stderr, dashRefusal, line)
		assert.NoDirExists(t, "-")
	}
}

func TestDashStaysAStream(t *testing.T) {
	t.Chdir(t.TempDir())
	at := embedded.Start(t)
	require.NoError(t, os.WriteFile("-", []byte("from the file"), 0o600))
	for _, tt := range []struct {
		input, line, stored string
		refused             bool
	}{
		{"first", "put /a -", "first", false},
		{"second", "set /a --file -", "second", false},
		{"set /a third", "multi -", "third", false},
		{"set /a --file -", "cli", "third", true}, // the script itself is the input
		{"set /a --file ./-", "cli", "from the file", false},
	} {
		status, _, stderr := run(tt.input, strings.Fields("--server "+at+" "+tt.line)...)
		require.Equal(t, tt.refused, status != 0, stderr)
		require.Equal(t, tt.refused, strings.Contains(stderr, dashRefusal), tt.line)
		_, stored, _ := run("", "--server", at, "get", "/a")
		require.Equal(t, tt.stored, strings.TrimSpace(stored))
	}
}
