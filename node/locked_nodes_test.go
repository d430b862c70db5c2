package node

import (
	"bytes"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

func TestNodesWithPlaceholderACLAreLogged(t *testing.T) {
	t.Parallel()
	l := tree.NewLoader()
	for path, list := range map[string]wire.ACLs{"/lost": zookeeper.PlaceholderACL(), "/open": wire.NewACLs(wire.WorldAnyone(wire.PermAll))} {
		require.NoError(t, l.Node(&wire.MirrorNode{Path: []byte(path), ACL: list}))
	}
	var log bytes.Buffer
	if logZnodesWithEmptyACL(l.Tree(), zerolog.New(&log)); !strings.Contains(log.String(), `"znodes":["/lost"],"total":1`) {
		t.Errorf("got %s", &log)
	}
}
