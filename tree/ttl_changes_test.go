package tree

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestTTLChangesCountOnlyWhatTookEffect(t *testing.T) {
	f := newFixture(t)
	f.settings |= SettingExtendedTypes
	create := func(dst []byte, path string) []byte {
		request := wire.CreateRequest{Path: []byte(path), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Flags: wire.FlagTTL}
		return wire.AppendLong(request.Append(dst), 60_000)
	}
	remove := func(dst []byte, path string) []byte {
		return (&wire.PathVersionRequest{Path: []byte(path), Version: -1}).Append(wire.AppendMultiOp(dst, wire.OpDelete))
	}
	require.Equal(t, wire.OK, f.apply(OpCreateTTL, create(nil, "/a")))
	f.mustCreate("/plain", "", 0)
	failing := remove(remove(create(wire.AppendMultiOp(nil, wire.OpCreateTTL), "/b"), "/a"), "/missing")
	f.apply(OpMulti, wire.AppendMultiEnd(failing))
	require.Equal(t, wire.ErrNoNode, f.res.Multi[2].Err)
	assert.Equal(t, TTLChanges{Created: 1}, f.tree.TTLChanges())

	require.Equal(t, wire.OK, f.delete("/a", -1))
	assert.Equal(t, TTLChanges{Created: 1, Deleted: 1}, f.tree.TTLChanges())
}
