package join

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestWhichStoppedServerReturns(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	member := wire.EnsembleServer{Number: 1, Host: "a", ElectionPort: 1, QuorumPort: 2, ClientPort: 3}
	for id := uint32(2); id <= 3; id++ {
		files := Files{Data: filepath.Join(home, fmt.Sprint(DirectoryPrefix, id))}
		own := config.Row{ID: id, Host: "b", ElectionPort: 1, LeaderPort: 2, ClientPort: 3, Weight: 1}
		require.NoError(t, files.Store(Assignment{Own: own, Members: []wire.EnsembleServer{member}}))
		require.NoError(t, os.WriteFile(filepath.Join(files.Data, datadir.IdentityFile), nil, 0o600))
	}
	stopped := FindStopped(Request{}).servers
	contact := new(remote.Self)
	require.Equal(t, stopped[1:], candidatesForCluster(stopped, contact), "of two guests with one address")
	contact.Members = []string{stopped[0].row.Server().Line()}
	require.Equal(t, stopped[:1], candidatesForCluster(stopped, contact), "of a member and a guest")

	choice, err := FindStopped(Request{ID: 2}).ChooseWithoutCluster([]string{"a:3"})
	require.NoError(t, err)
	require.Equal(t, stopped[0].dir, choice.Data, "while its cluster is down")
	choice, err = FindStopped(Request{}).ChooseWithoutCluster([]string{"c:3"})
	require.NoError(t, err)
	require.Empty(t, choice.Data, "for the address of another cluster")
	require.Nil(t, FindStopped(Request{Host: "c"}))
}
