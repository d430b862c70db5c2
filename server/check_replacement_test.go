package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// TestCheckNamesLongLists: ZooKeeper's clients could not list such a znode after the replacement, unless the server has their limit.
func TestCheckNamesLongLists(t *testing.T) {
	t.Chdir(t.TempDir())
	const nameBytes = 50_000
	paths := []string{"/", "/queue"}
	for i := range tree.ReadBytesMax/nameBytes + 1 {
		paths = append(paths, fmt.Sprintf("/queue/%0*d", nameBytes, i))
	}
	nodes := make([]byte, 8) // no sessions, no ACLs
	for _, path := range paths {
		nodes, _ = zookeeper.AppendNode(nodes, &wire.MirrorNode{Path: []byte(path)}, -1)
	}
	var snapshot bytes.Buffer
	err := zkfiles.WriteLegacySnapshot(&snapshot, func(w io.Writer) error {
		_, err := w.Write(zookeeper.AppendEnd(nodes))
		return err
	})
	require.NoError(t, errors.Join(err, os.MkdirAll("data/version-2", 0o700), os.WriteFile("data/version-2/snapshot.1", snapshot.Bytes(), 0o600)))
	for options, named := range map[string]bool{"": true, "-Djute.maxbuffer=20000000": false} {
		t.Setenv("JVMFLAGS", options)
		plan := resolveZooCfg(t, "dataDir=data\n")
		found, err := plan.dryRunReplacement()
		require.NoError(t, err)
		if warnings := plan.zooKeeperMigrationWarnings(found); strings.Contains(warnings.Error(), `"/queue": its list of children`) != named {
			t.Errorf("with the options %q: got the warnings %q", options, warnings)
		}
	}
}
