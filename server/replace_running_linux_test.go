package server

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

// openZooKeeperLog copies a ZooKeeper's files into dir, and opens a log with the given flag.
func openZooKeeperLog(t *testing.T, dir string, flag int) *os.File {
	t.Helper()
	folder := filepath.Join(dir, "version-2")
	require.NoError(t, os.CopyFS(folder, os.DirFS("../storage/zkfiles/testdata/3.9.6")))
	logs, err := filepath.Glob(filepath.Join(folder, "log.*"))
	require.NoError(t, err)
	log, err := os.OpenFile(logs[len(logs)-1], flag, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = log.Close() }) // the test may have closed it
	return log
}

func writeZooCfg(t *testing.T, settings string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "zoo.cfg")
	require.NoError(t, os.WriteFile(file, []byte("clientPort=2181\n"+settings), 0o600))
	return file
}

func TestOnlyAWriterCountsAsRunningZooKeeper(t *testing.T) {
	for _, key := range []string{"dataDir", "dataLogDir"} {
		dir := t.TempDir()
		settings := "dataDir=" + dir + "\n"
		if key == "dataLogDir" {
			settings = "dataDir=" + t.TempDir() + "\ndataLogDir=" + dir + "\n"
		}
		p, err := Resolve(Flags{ZooCfg: writeZooCfg(t, settings)})
		require.NoError(t, err)
		log := openZooKeeperLog(t, dir, os.O_WRONLY)
		require.ErrorContains(t, p.awaitZooKeeperLogsClosed(t.Context(), 0), log.Name(), key)

		reader, err := os.Open(log.Name()) // such as a backup job
		require.NoError(t, err)
		require.NoError(t, log.Close())
		require.NoError(t, p.awaitZooKeeperLogsClosed(t.Context(), exitTimeMax), key)
		require.NoError(t, reader.Close())
	}
}

// The cases cannot run in parallel, because Serve sets up the logging of the whole process.
func TestServerLeavesARunningZooKeeperAlone(t *testing.T) {
	for name, servers := range map[string]string{
		"single": "",
		"member": "server.1=127.0.0.1:9611:9612\nserver.2=127.0.0.1:9621:9622\nserver.3=127.0.0.1:9631:9632\n",
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			openZooKeeperLog(t, dir, os.O_WRONLY)
			require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("1"), 0o600))
			zooCfg := writeZooCfg(t, "dataDir="+dir+"\n"+servers)
			ctx, cancel := context.WithTimeout(t.Context(), 4*exitTimeMax) // a member would wait for the others
			defer cancel()

			err := Serve(ctx, Flags{ZooCfg: zooCfg, ClientAddress: "127.0.0.1:0"}, Environment{Stdout: io.Discard})
			require.ErrorContains(t, err, "ZooKeeper still runs")
			require.ErrorContains(t, err, "strategy: Recreate")
			require.NoFileExists(t, filepath.Join(dir, "version-2", zkfiles.ClosedLog))
		})
	}
}

func TestLockedDirectoryNamesTheStrategy(t *testing.T) {
	dir := t.TempDir()
	lock, err := vfs.OS{}.Lock(filepath.Join(dir, "lock"))
	require.NoError(t, err)
	err = Serve(t.Context(), Flags{Data: dir, ClientAddress: "127.0.0.1:0"}, Environment{Stdout: io.Discard})
	require.ErrorIs(t, err, vfs.ErrLocked)
	require.ErrorContains(t, err, "strategy: Recreate")
	require.NoError(t, lock.Close())
}
