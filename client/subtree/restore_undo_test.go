package subtree_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// current returns a node as it is now.
func (f fixture) current(path string) *wire.MirrorNode {
	data, stat, err := f.zk.Get(f.Context(), path)
	require.NoError(f, err)
	return &wire.MirrorNode{Path: []byte(path), Data: data, ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Czxid: stat.Czxid, Ctime: stat.Ctime,
		Mzxid: stat.Mzxid, Mtime: stat.Mtime, Pzxid: stat.Pzxid, Version: stat.Version, Aversion: stat.Aversion}
}

// longUndo returns an undo that needs several transactions, the last of which changes /app/y/z/last.
func (f fixture) longUndo(change func(*wire.MirrorNode)) subtree.Undo {
	f.create("/app/y/z/last", "bad", client.ModePersistent)
	after := []*wire.MirrorNode{f.current("/"), f.current("/app"), f.current("/app/y"), f.current("/app/y/z"), f.current("/app/y/z/last")}
	u := subtree.Undo{Root: "/app", After: slices.Values(after), Mark: "/mark", Before: map[string]*wire.MirrorNode{}}
	for i := range 600 {
		n := node(fmt.Sprint("/app/n", i), "", 0)
		n.ACL = after[0].ACL
		u.Before[string(n.Path)] = &n
	}
	u.Before["/app/y/z/last"] = f.current("/app/y/z/last")
	change(u.Before["/app/y/z/last"])
	return u
}

func TestUndoOverwritesNoWriteThatArrivesMeanwhile(t *testing.T) {
	data := func(n *wire.MirrorNode) { n.Data, n.Mtime = []byte("good"), 1 }
	acl := func(n *wire.MirrorNode) { n.ACL, n.Mtime = wire.NewACLs(wire.WorldAnyone(wire.PermRead)), 1 }
	replace := func(f fixture) {
		require.NoError(f, f.zk.Delete(f.Context(), "/app/y/z/last", client.AnyVersion))
		f.create("/app/y/z/last", "theirs", client.ModePersistent)
	}
	for name, c := range map[string]struct {
		change func(*wire.MirrorNode)
		other  func(fixture)
	}{
		"set": {data, func(f fixture) { f.zk.Set(f.Context(), "/app/y/z/last", []byte("theirs"), client.AnyVersion) }},
		"setAcl": {acl, func(f fixture) {
			f.zk.SetACL(f.Context(), "/app/y/z/last", []client.ACL{wire.WorldAnyone(wire.PermRead | wire.PermAdmin)}, client.AnyVersion)
		}},
		"replacement":             {data, replace},
		"replacement before ACLs": {acl, replace},
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t)
			saved, err := f.longUndo(c.change).Save()
			require.NoError(t, err)
			var theirs *wire.MirrorNode
			err = saved.Restore(t.Context(), f.zk, false, func(subtree.Action, string) {
				if theirs == nil {
					c.other(f)
					theirs = f.current("/app/y/z/last")
				}
			})
			require.ErrorIs(t, err, client.ErrBadVersion)
			assert.ErrorContains(t, err, "/app/y/z/last was written later")
			assert.Equal(t, theirs, f.current("/app/y/z/last"))
		})
	}
}

func TestUndoResumesOnlyOnRequest(t *testing.T) {
	f := start(t)
	u := f.longUndo(func(n *wire.MirrorNode) { n.Data, n.Mtime = []byte("good"), 1 })
	restore := func() error {
		saved, err := u.Save()
		require.NoError(t, err)
		return saved.Restore(t.Context(), f.zk, false, func(subtree.Action, string) {})
	}
	f.create("/app/n0", "theirs", client.ModePersistent)
	u.Resumes = true
	require.ErrorIs(t, restore(), client.ErrBadVersion)

	_, err := f.zk.Set(t.Context(), "/app/n0", []byte{}, client.AnyVersion) // as an interrupted undo has left it
	require.NoError(t, err)
	u.Resumes = false
	require.ErrorIs(t, restore(), client.ErrBadVersion)
	u.Resumes = true
	require.NoError(t, restore())
	assert.Equal(t, "good", string(f.current("/app/y/z/last").Data))
}

func TestUndoOfAnotherKindKeepsALaterChild(t *testing.T) {
	f := start(t)
	f.create("/app", "", client.ModePersistent)
	earlier := f.current("/app")
	earlier.Kind, earlier.Czxid = wire.NodeContainer, 1
	saved, err := subtree.Undo{Root: "/app", After: slices.Values([]*wire.MirrorNode{f.current("/"), f.current("/app")}), Mark: "/mark",
		Before: map[string]*wire.MirrorNode{"/app": earlier}, Resumes: true}.Save()
	require.NoError(t, err)
	f.create("/app/later", "theirs", client.ModePersistent)
	require.ErrorIs(t, saved.Restore(t.Context(), f.zk, false, func(subtree.Action, string) {}), client.ErrBadVersion)
	assert.Equal(t, "theirs", string(f.current("/app/later").Data))
}
