package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

type restoreDialer = func(context.Context) (*client.Client, error)

func planRestore(t *testing.T, data string) *Plan {
	t.Helper()
	p, err := PlanRestore(Flags{Data: data, ID: 1, IDSet: true})
	require.NoError(t, err)
	return p
}

// writeOneZnode returns a function for Plan.Restore that writes a znode, and then returns the given result.
func writeOneZnode(t *testing.T, result error) func(restoreDialer) error {
	return func(dial restoreDialer) error {
		zk, err := dial(t.Context())
		require.NoError(t, err)
		_, err = zk.Create(t.Context(), "/app", nil, client.CreateOptions{})
		require.NoError(t, err)
		require.NoError(t, zk.Close(t.Context()))
		return result
	}
}

func TestFailedRestoreKeepsItsMark(t *testing.T) {
	errFailed := errors.New("the restore has failed")
	for name, fill := range map[string]func(data string) func(restoreDialer) error{
		"a damaged source": func(string) func(restoreDialer) error {
			return func(restoreDialer) error { return errFailed }
		},
		"a copy that fails halfway": func(string) func(restoreDialer) error { return writeOneZnode(t, errFailed) },
		"a snapshot that cannot be written": func(data string) func(restoreDialer) error {
			return func(dial restoreDialer) error {
				require.NoError(t, os.WriteFile(filepath.Join(data, "snap"), nil, 0o600))
				return writeOneZnode(t, nil)(dial)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			data := t.TempDir()
			err := planRestore(t, data).Restore(fill(data))
			require.ErrorContains(t, err, "No server starts")
			require.Error(t, datadir.CheckNoUnfinishedRestore(vfs.OS{}, data))
			require.NoFileExists(t, filepath.Join(data, datadir.IdentityFile))
			require.NoDirExists(t, filepath.Join(data, datadir.RestoringDir, "data"), "the temporary copy takes space")

			require.NoError(t, os.RemoveAll(filepath.Join(data, "snap")))
			require.NoError(t, planRestore(t, data).Restore(writeOneZnode(t, nil)))
			require.NoError(t, datadir.CheckNoUnfinishedRestore(vfs.OS{}, data))
			require.FileExists(t, filepath.Join(data, datadir.IdentityFile))
		})
	}
}

// A restored directory that no server has used yet is data too, unless its restore has not finished.
func TestRestoreDoesNotReplaceAFinishedOne(t *testing.T) {
	data := t.TempDir()
	late := planRestore(t, data)
	require.NoError(t, planRestore(t, data).Restore(writeOneZnode(t, nil)))

	require.ErrorContains(t, late.Restore(writeOneZnode(t, nil)), "there is data in")
	require.NoError(t, datadir.CheckNoUnfinishedRestore(vfs.OS{}, data))
}

func TestRestoreForAServerWithTLSInItsFlags(t *testing.T) {
	settings := filepath.Join(t.TempDir(), "server.toml")
	require.NoError(t, os.WriteFile(settings, []byte("tls.required = true\n"), 0o600))

	_, err := PlanRestore(Flags{Data: t.TempDir(), Settings: settings})
	require.ErrorContains(t, err, "TLS needs a certificate")
	require.ErrorContains(t, err, "--id instead of --config")
}

func TestRestoreLeavesOtherFilesAlone(t *testing.T) {
	data := t.TempDir()
	others := []string{".keep", "backups/one", "zoo.cfg.dynamic"}
	for _, name := range append(others, "myid", "saved-1/identity") {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(data, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(data, name), []byte("1"), 0o600))
	}
	p := planRestore(t, data)
	require.Len(t, p.Warnings, 1)
	require.Contains(t, p.Warnings[0].String(), "stay as they are: .keep, backups, zoo.cfg.dynamic;")

	require.NoError(t, p.Restore(writeOneZnode(t, nil)))
	for _, name := range others {
		require.FileExists(t, filepath.Join(data, name))
	}
}

// Until the other voters have the data, a write would be on only one disk.
func TestRestoredServerServesNoClientsAlone(t *testing.T) {
	data := t.TempDir()
	require.NoError(t, planRestore(t, data).Restore(writeOneZnode(t, nil)))
	options := node.Options{
		ID:            1,
		DataDir:       data,
		TableHash:     12345,
		ClientAddress: "127.0.0.1:0",
		Log:           zerolog.Nop(),
	}
	ports := processes.FreePorts(t, 6)
	for i := range 3 {
		options.Members = append(options.Members, engine.Member{
			ID:              zxid.ServerID(i + 1),
			Voter:           true,
			ElectionAddress: fmt.Sprint("127.0.0.1:", ports[2*i]),
			LeaderAddress:   fmt.Sprint("127.0.0.1:", ports[2*i+1]),
		})
	}
	n, err := node.Open(options)
	require.NoError(t, err)
	defer n.Close()

	processes.Eventually(t, "the server leads, and waits for its voters", func() bool {
		status, err := client.Status(t.Context(), n.DialInternal, remote.ThisProcess)
		return err == nil && strings.Contains(status.Why, "has only one vote")
	})
	require.False(t, n.ServesReadWrite())
}
