package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestFilesOfAnotherUser(t *testing.T) {
	err := datadirs.WithChownAdvice(fmt.Errorf("log: %w", &fs.PathError{Op: "open", Path: "/data/log/log.0", Err: syscall.EACCES}), "/data")
	if want := "give /data to this user with 'chown -R'"; !strings.Contains(err.Error(), want) {
		t.Errorf("%v does not say: %s", err, want)
	}
	if port := errors.New("another reason"); datadirs.WithChownAdvice(port, "/data") != port {
		t.Error("another error is changed")
	}
}

// A backup job has restored only ZooKeeper's fenced files. An empty cluster must not take the place of the lost one.
func TestOutdatedFilesBootstrapNoCluster(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(os.MkdirAll("data/version-2", 0o700), os.WriteFile("data/myid", []byte("1"), 0o600),
		os.WriteFile("data/version-2/currentEpoch", (&standin.Disk{Current: 5}).JoinedFile(), 0o600))
	require.NoError(t, err)
	const servers = "dataDir=data\nserver.1=127.0.0.1:2888:3888\nserver.2=127.0.0.2:2888:3888"

	p := resolveZooCfg(t, servers+"\n")
	o := p.baseNodeOptions(zerolog.Nop())
	if err := newProcess(p).disableBootstrapIfUnsafe(&o); err != nil || !o.NoBootstrap {
		t.Errorf("with another voter: got %v, NoBootstrap %t; want it to wait for its cluster", err, o.NoBootstrap)
	}

	p = resolveZooCfg(t, servers+":observer\n")
	o = p.baseNodeOptions(zerolog.Nop())
	if err := newProcess(p).disableBootstrapIfUnsafe(&o); err == nil || !strings.Contains(err.Error(), "no other voter") {
		t.Errorf("as the only voter: got %v, want a refusal", err)
	}
}

func TestAdviceNamesLinkedFolders(t *testing.T) {
	data := t.TempDir()
	require.NoError(t, os.Symlink("/disk2/zabkeeper/log", data+"/log"))
	err := datadirs.WithChownAdvice(&fs.PathError{Op: "open", Path: data + "/lock", Err: syscall.EACCES}, data)
	require.ErrorContains(t, err, "give "+data+" and /disk2/zabkeeper to this user")
}

func TestAutocreate(t *testing.T) {
	const servers = "server.1=127.0.0.1:2888:3888\nserver.2=127.0.0.2:2888:3888\n"
	for _, key := range []string{"db.autocreate", "datadir.autocreate"} {
		for entry, isNew := range map[string]bool{"lost+found": false, "version-2": true, "initialize": true} {
			t.Chdir(t.TempDir())
			require.NoError(t, errors.Join(os.MkdirAll("data/"+entry, 0o700), os.WriteFile("data/myid", []byte("1"), 0o600)))
			settings := "dataDir=data\n" + key + "=false\n"

			alone := resolveZooCfg(t, settings)
			o := alone.baseNodeOptions(zerolog.Nop())
			if err := newProcess(alone).disableBootstrapIfUnsafe(&o); isNew {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, key+"=false forbids an empty tree")
			}

			member := resolveZooCfg(t, settings+servers)
			o = member.baseNodeOptions(zerolog.Nop())
			require.NoError(t, newProcess(member).disableBootstrapIfUnsafe(&o))
			require.Equal(t, !isNew, o.NoBootstrap, entry)
		}
	}
}

func TestMembersNextToTheDataDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	members, err := wire.ParseEnsemble("server.1=127.0.0.1:2888:3888;2181\nserver.2=127.0.0.2:2888:3888;2181\n")
	require.NoError(t, err)
	const file, operators = "data.nodes", "1 127.0.0.1 3888 2888 2181\n"
	p := resolveZooCfg(t, "dataDir=data\n")

	require.NoError(t, os.WriteFile(file, []byte(operators), 0o600))
	require.NoError(t, p.whyNoBootstrap())
	require.NoError(t, p.joinFiles().UpdateMembersFile(1, members[:1]))
	require.ErrorContains(t, p.joinFiles().UpdateMembersFile(1, members), "not this server's file")
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, operators, string(text))

	require.NoError(t, os.Remove(file))
	require.NoError(t, p.joinFiles().UpdateMembersFile(1, members))
	require.ErrorContains(t, p.whyNoBootstrap(), "lists the cluster of this server")
	require.Equal(t, "no data, so the server does not start", p.describeData())

	require.NoError(t, os.WriteFile("server.toml", []byte(`data = "data"`), 0o600))
	_, _, warnings, _ := Check(t.Context(), Flags{Settings: "server.toml"}, CheckOptions{}) // the default port may be in use
	require.Contains(t, fmt.Sprint(warnings), "so it copies the data from there")

	require.NoError(t, p.joinFiles().UpdateMembersFile(1, members[:1]))
	require.NoError(t, p.whyNoBootstrap())
}

func TestMembersInADirectoryOfTheirOwn(t *testing.T) {
	t.Chdir(t.TempDir())
	members, err := wire.ParseEnsemble("server.1=127.0.0.1:2888:3888;2181\nserver.2=127.0.0.2:2888:3888;2181\n")
	require.NoError(t, err)
	p := resolveZooCfg(t, "dataDir=data\n")
	require.NoError(t, os.Mkdir("data.members", 0o700))
	require.NoError(t, p.joinFiles().UpdateMembersFile(1, members))
	require.NoFileExists(t, "data.nodes")
	require.ErrorContains(t, p.whyNoBootstrap(), filepath.Join("data.members", "joined.nodes")+" lists the cluster")

	require.NoError(t, os.Rename("data.members/joined.nodes", "data.nodes"))
	require.ErrorContains(t, p.whyNoBootstrap(), "data.nodes lists the cluster", "the file is older than the directory")
}

// Otherwise a supervisor that restarts a claimed server would give clients a moment with the empty tree each time.
func TestServerThatWasLeftWithoutDataAwaitsCallers(t *testing.T) {
	t.Chdir(t.TempDir())
	p, err := Resolve(Flags{Data: "data"})
	require.NoError(t, err)
	require.False(t, p.WaitsForPeersBeforeBootstrap(), "the very first start serves at once")

	o := p.baseNodeOptions(zerolog.Nop())
	options := o.DiskOptions()
	options.Incarnation = [16]byte{1}
	d, _, _, _, err := disk.Open(options)
	require.NoError(t, err)
	require.NoError(t, d.Close(true))
	require.True(t, p.WaitsForPeersBeforeBootstrap())

	n, _ := openGuarded(t, Flags{Data: "data"})
	require.Eventually(t, n.ServesReadWrite, time.Minute, time.Millisecond)
	require.NoError(t, n.Close())
	require.False(t, p.WaitsForPeersBeforeBootstrap())
}

func TestLoneServerAwaitsCallersIfOthersCanReachIt(t *testing.T) {
	t.Chdir(t.TempDir())
	for address, waits := range map[string]bool{"localhost:2181": false, "[::1]:2181": false, ":2181": true, "192.0.2.1:2181": true} {
		p, err := Resolve(Flags{Data: "data", ClientAddress: address})
		require.NoError(t, err)
		require.Equal(t, waits, p.WaitsForPeersBeforeBootstrap(), address)
	}
	require.True(t, resolveZooCfg(t, "dataDir=data\n").WaitsForPeersBeforeBootstrap())
}

func TestRelativeDataBesideTheSettings(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"server.toml": "data = 'data'", "zoo.cfg": "dataDir=data\nclientPort=2181"})
	t.Chdir(dir)
	n, _ := openGuarded(t, Flags{Settings: "server.toml"})
	_, err := processes.Connect(t, client.Options{Servers: []string{n.ClientAddr().String()}}).Create(t.Context(), "/app", nil, client.CreateOptions{})
	require.NoError(t, err)
	require.NoError(t, n.Close())

	t.Chdir(t.TempDir())
	find := func(f Flags) error {
		p, err := Resolve(f)
		require.NoError(t, err)
		_, err = datadirs.LocateLog(p.dataDirSettings())
		return err
	}
	toml, zooCfg := filepath.Join(dir, "server.toml"), filepath.Join(dir, "zoo.cfg")
	require.ErrorContains(t, find(Flags{Settings: toml}), "in this working directory it would begin with an empty tree")
	require.ErrorContains(t, find(Flags{ZooCfg: zooCfg}), "in this working directory it would begin with an empty tree")
	require.NoError(t, find(Flags{Settings: toml, Data: "data"}))

	require.NoError(t, os.MkdirAll("data/version-2", 0o700))
	writeFiles(t, "data/version-2", map[string]string{"snapshot.1": "ZKSN"})
	require.NoError(t, find(Flags{ZooCfg: zooCfg}), "it takes the place of a ZooKeeper")
}
