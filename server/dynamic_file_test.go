package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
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
	f := dynamicFile{fs: vfs.OS{}, own: ownTextRecordIn(t.TempDir()), path: file, lastText: before}
	if err := f.update(2, members); err != nil { // this server was removed
		t.Fatal(err)
	}
	check(strings.Replace(before, "# mine\n", onWindows, 1))
	require.NoError(t, f.update(1, members))
	check("# mine\n" +
		"server.1=0.0.0.0:1:2;10.0.0.1:2181\n" +
		"server.3=c:1:2:observer;2181\n" +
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
		f := dynamicFile{fs: vfs.OS{}, own: ownTextRecordIn(t.TempDir()), path: file, lastText: before, serverZero: true}
		require.NoError(t, f.update(wire.NumberOfZero, members))
		if got, err := os.ReadFile(file); err != nil || string(got) != line+"server.2=b:1:2:participant;b:2181\n" {
			t.Errorf("%v: got\n%s", err, got)
		}
	}
}

func TestDynamicFileFollowsAddressesForClients(t *testing.T) {
	const own, foreign = 1, "192.0.2.1:2181"
	for _, test := range []struct {
		name                       string
		server                     int
		written, before, now, want string
	}{
		{"another port", own, ";2181", ";h:2181", ";0.0.0.0:2191", ";0.0.0.0:2191"},
		{"another port while this server was down", 2, ";2181", ";2191", ";2191", ";2191"},
		{"another host", own, ";2181", ";h:2181", ";127.0.0.1:2181", ";127.0.0.1:2181"},
		{"all addresses", own, ";h:2181", ";h:2181", ";2181", ";2181"},
		{"another server's host", 2, ";2181", ";h:2181", ";" + foreign, ";" + foreign},
		{"a host that this machine lacks", own, ";2181", ";h:2181", ";" + foreign, ";2181"},
		{"the operator's host", own, ";127.0.0.1:2181", ";c:2181", ";c:2181", ";127.0.0.1:2181"},
		{"another spelling", own, ";2181", ";2181", ";h:2181", ";2181"},
		{"clientPort decides", own, "", ";h:2181", ";2191", ""},
	} {
		line := func(clients string) string {
			return fmt.Sprintf("server.%d=h:1:2:participant%s\n", test.server, clients)
		}
		before, err := wire.ParseEnsemble(line(test.before))
		require.NoError(t, err)
		now, err := wire.ParseEnsemble(line(test.now))
		require.NoError(t, err)
		f := dynamicFile{lastMembers: before}
		require.Equal(t, line(test.want), f.rewriteServerLines(line(test.written), own, now), test.name)
	}
}
