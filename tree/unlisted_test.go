package tree

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestEpochsAreFoundOnlyByName(t *testing.T) {
	f := newFixture(t)
	f.ids = []Identity{Super}
	f.mustCreate(PathInvitations+"a", "", 0)
	read := func(op wire.OpCode, body []byte) []byte {
		reply, res := f.tree.Read(op, body, f.reader(), nil)
		require.Equal(t, wire.OK, res.Err, op)
		return reply
	}
	counts := func() (all []int) {
		for _, path := range []string{pathRoot, pathSystem, pathConfig, pathQuota} {
			r := wire.NewReader(read(wire.OpGetAllChildrenNumber, (&wire.PathRequest{Path: []byte(path)}).Append(nil)))
			size, _ := f.tree.Subtree(path)
			all = append(all, int(r.Int()), int(f.stat(path).NumChildren), int(size.Nodes))
		}
		return append(all, f.tree.ListedNodeCount())
	}
	before := counts()

	f.mustCreate(PathEpochs, "ids", 0)
	assert.Equal(t, before, counts())
	config := []byte(pathConfig)
	for op, body := range map[wire.OpCode][]byte{
		wire.OpGetChildren:  (&wire.PathWatchRequest{Path: config}).Append(nil),
		wire.OpGetChildren2: (&wire.PathWatchRequest{Path: config}).Append(nil),
		wire.OpListPage:     (&wire.ListPageRequest{Path: config}).Append(nil),
		wire.OpFilteredList: append((&wire.PathWatchRequest{Path: config}).Append(nil), byte(wire.ListPersistent)),
	} {
		reply := read(op, body)
		r := wire.NewReader(reply)
		assert.EqualValues(t, 1, r.Int(), op)
		assert.False(t, bytes.Contains(reply, []byte("epochs")), op)
	}
	data, _, _ := f.get(PathEpochs)
	assert.Equal(t, "ids", data)
	assert.Equal(t, fullDigest(f.tree), f.tree.Digest())
}

func TestEpochsFireOnlyTheirOwnWatches(t *testing.T) {
	f := newFixtureWithHistory(t, 1<<20)
	f.ids = []Identity{Super}
	require.Equal(t, wire.OK, f.request(1, wire.OpAddWatch, pathMode(pathRoot, int32(wire.WatchRecursive))))
	f.watch(1, wire.OpGetChildren, pathConfig)
	f.watch(2, wire.OpExists, PathEpochs)

	absence := Absence{Since: f.lastZxid}
	f.mustCreate(PathEpochs, "", 0)
	assert.Equal(t, []firedEvent{{2, wire.EventNodeCreated, PathEpochs, int64(f.lastZxid)}}, f.takeEvents())
	require.Equal(t, wire.OK, f.delete(PathEpochs, -1))
	assert.Empty(t, f.takeEvents())
	assert.Empty(t, drain(f.tree.MissedEvents(&wire.SetWatches{Recursive: wire.NewStrings(pathRoot), Persistent: wire.NewStrings(pathConfig)}, absence)))
	f.mustCreate(PathInvitations+"a", "", 0)
	assert.Len(t, f.takeEvents(), 2)
}
