package server

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestDynamicFileFollowsTheMembers(t *testing.T) {
	members, err := wire.ParseEnsemble("server.1=a:1:2:participant;a:2181\n" +
		"server.3=c:1:2:observer;c:2181\n" +
		"server.4=d:1:2:participant;d:2181\n")
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "zoo.cfg.dynamic")
	const before = "# mine\n" +
		"server.1=0.0.0.0:1:2;10.0.0.1:2181\n" +
		"server.2=b:1:2:participant;2181\n" +
		"server.3=c:1:2:participant;2181\n" +
		"weight.1=1"
	const onWindows = "\ufeff# mine\r\n"
	require.NoError(t, os.WriteFile(file, []byte(strings.Replace(before, "# mine\n", onWindows, 1)), 0o600))
	check := func(want string) {
		t.Helper()
		if got, err := os.ReadFile(file); err != nil || string(got) != want {
			t.Errorf("%v: got\n%s\nwant\n%s", err, got, want)
		}
	}
	f := dynamicFile{path: file, lastText: before}
	if err := f.update(2, members); err != nil { // this server was removed
		t.Fatal(err)
	}
	check(strings.Replace(before, "# mine\n", onWindows, 1))
	require.NoError(t, f.update(1, members))
	check("# mine\n" +
		"server.1=0.0.0.0:1:2;10.0.0.1:2181\n" +
		"server.3=c:1:2:observer;c:2181\n" +
		"weight.1=1\n" +
		"server.4=d:1:2:participant;d:2181\n")
	const edited = "server.1=0.0.0.0:1:2;10.0.0.1:2181\nserver.5=e:1:2:participant;2181\n"
	require.NoError(t, os.WriteFile(file, []byte(edited), 0o600))
	if err := f.update(1, members); !errors.Is(err, errEdited) {
		t.Errorf("an edited file: %v", err)
	}
	check(edited)
}

// TestDynamicFileKeepsServerZero: ZooKeeper would not find its line if the file called it 256.
func TestDynamicFileKeepsServerZero(t *testing.T) {
	const line = "server.0=a:1:2:participant;a:2181\n"
	members, err := wire.ParseEnsemble("server.2=b:1:2:participant;b:2181\nserver.256=a:1:2:participant;a:2181\n")
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "zoo.cfg.dynamic")
	for _, before := range []string{line, strings.Replace(line, "participant", "observer", 1)} {
		require.NoError(t, os.WriteFile(file, []byte(before), 0o600))
		f := dynamicFile{path: file, lastText: before, serverZero: true}
		require.NoError(t, f.update(wire.NumberOfZero, members))
		if got, err := os.ReadFile(file); err != nil || string(got) != line+"server.2=b:1:2:participant;b:2181\n" {
			t.Errorf("%v: got\n%s", err, got)
		}
	}
}
