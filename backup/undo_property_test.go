package backup

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

type modelNode struct {
	data  string
	perms wire.Perms
	mode  client.CreateMode
}

// model is a tree without its root, by path.
type model map[string]modelNode

func (m model) within(root string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(p string) bool { return !zpath.Within(p, root) })
}

func (m model) hasEphemeralWithin(root string) bool {
	return slices.ContainsFunc(m.within(root), func(p string) bool { return m[p].mode == client.ModeEphemeral })
}

// afterUndo returns the tree that an undo of the root must leave.
func (m model) afterUndo(then model, root string, onlyMissing bool) model {
	want := maps.Clone(m)
	for _, p := range m.within(root) {
		if !onlyMissing && !m.hasEphemeralWithin(p) {
			delete(want, p)
		}
	}
	if old, existed := then[root]; !existed || old.mode == client.ModeEphemeral {
		return want
	}
	for _, p := range then.within("/") {
		old := then[p]
		now, exists := want[p]
		parent, hasParent := want[path.Dir(p)]
		switch inside := zpath.Within(p, root); {
		case !inside && !zpath.Within(root, p), old.mode == client.ModeEphemeral:
		case path.Dir(p) != "/" && (!hasParent || parent.mode == client.ModeEphemeral):
		case !exists:
			want[p] = old
		case inside && !onlyMissing && now.mode != client.ModeEphemeral:
			want[p] = modelNode{old.data, old.perms, now.mode} // an ephemeral znode below it prevents another kind
		}
	}
	return want
}

// historian makes random writes, and keeps the model.
type historian struct {
	*undoServer
	*rand.Rand
	zk   *client.Client
	tree model
}

func (h *historian) randomPath() string {
	p := "/app"
	for range h.IntN(4) {
		p += "/" + string(rune('a'+h.IntN(2)))
	}
	if h.IntN(8) == 0 {
		return strings.Replace(p, "/app", "/app2", 1)
	}
	return p
}

func (h *historian) randomPerms() wire.Perms {
	return []wire.Perms{wire.PermAll, wire.PermAll &^ wire.PermWrite}[h.IntN(2)]
}

func create(ops *client.Ops, m model, p string, n modelNode) {
	o := client.CreateOptions{Mode: n.mode, ACL: []client.ACL{wire.WorldAnyone(n.perms)}}
	if n.mode == client.ModeTTL {
		o.TTL = time.Hour
	}
	ops.Create(p, []byte(n.data), o)
	m[p] = n
}

// addWrite adds a write of a znode, which the server may refuse.
func (h *historian) addWrite(ops *client.Ops, m model, p string) {
	n, exists := m[p]
	data := fmt.Sprint(h.IntN(1 << h.IntN(40)))
	switch choice, to := h.IntN(6), h.randomPath(); {
	case !exists:
		mode := []client.CreateMode{client.ModeTTL, client.ModeEphemeral, client.ModePersistent}[min(choice, 2)]
		create(ops, m, p, modelNode{data, h.randomPerms(), mode})
	case choice < 4:
		ops.Set(p, []byte(data), client.AnyVersion)
		m[p] = modelNode{data, n.perms, n.mode}
	default:
		old := m.within(p)
		if _, taken := m[to]; choice == 4 && !taken && !zpath.Within(to, p) { // a move
			for _, q := range old {
				create(ops, m, to+q[len(p):], m[q])
			}
		}
		for _, q := range slices.Backward(old) {
			ops.Delete(q, client.AnyVersion)
			delete(m, q)
		}
	}
}

// write makes one transaction, and returns the znodes that differ afterwards, or nil if it was refused.
func (h *historian) write() (changed []string) {
	next, p := maps.Clone(h.tree), h.randomPath()
	var err error
	switch n, exists := next[p]; {
	case exists && h.IntN(5) == 0:
		next[p] = modelNode{n.data, h.randomPerms(), n.mode}
		_, err = h.zk.SetACL(h.Context(), p, []client.ACL{wire.WorldAnyone(next[p].perms)}, client.AnyVersion)
	case exists && h.IntN(12) == 0:
		maps.DeleteFunc(next, func(q string, _ modelNode) bool { return zpath.Within(q, p) })
		_, err = h.zk.DeleteAll(h.Context(), p, 1000)
	default:
		var ops client.Ops
		for h.addWrite(&ops, next, p); h.IntN(3) == 0; {
			h.addWrite(&ops, next, h.randomPath())
		}
		_, err = h.zk.Multi(h.Context(), &ops)
	}
	if err != nil {
		return nil
	}
	changed = []string{}
	for _, p := range slices.Concat(h.tree.within("/"), next.within("/")) {
		if h.tree[p] != next[p] {
			changed = append(changed, p)
		}
	}
	h.tree = next
	return changed
}

// read returns what the server has.
func (h *historian) read() model {
	m := model{}
	for todo := []string{"/app", "/app2"}; len(todo) > 0; todo = todo[1:] {
		p := todo[0]
		if _, exists, err := h.zk.Exists(h.Context(), p); err == nil && !exists {
			continue
		}
		data, stat, err := h.zk.Get(h.Context(), p)
		require.NoError(h, err)
		acl, _, err := h.zk.GetACL(h.Context(), p)
		require.NoError(h, err)
		mode, _, err := h.zk.Kind(h.Context(), p)
		require.NoError(h, err)
		if m[p] = (modelNode{string(data), acl[0].Perms, mode}); stat.NumChildren > 0 {
			children, _, err := h.zk.ListAll(h.Context(), p)
			require.NoError(h, err)
			for _, name := range children {
				todo = append(todo, p+"/"+name)
			}
		}
	}
	return m
}

// goBack undoes to a moment, perhaps beside another write, and compares the result with the model.
func (h *historian) goBack(moment zxid.Zxid, then model) {
	u := &Undo{Path: []string{"/app", "/app/a"}[h.IntN(2)], UpTo: moment, OnlyMissing: h.IntN(3) == 0}
	h.prepare(u)
	var theirs []string
	if h.IntN(2) == 0 {
		theirs = h.write()
	}
	ignore := func(subtree.Action, string) {}
	_, _, err := u.Run(h.Context(), true, ignore)
	if err == nil {
		_, _, err = u.Run(h.Context(), false, ignore)
	}
	before, after := h.tree, h.read()
	h.tree = after
	what := fmt.Sprintf("%s to %s, only missing: %t; beside %v; %v", u.Path, moment, u.OnlyMissing, theirs, err)
	for _, p := range theirs {
		_, exists := before[p]
		isNeededParent := !exists && len(after.within(p)) > 1 && (u.OnlyMissing || !zpath.Within(p, u.Path))
		if !isNeededParent {
			require.Equal(h, before[p], after[p], "%s was lost: %s", p, what)
		}
	}
	switch {
	case err != nil:
		require.Equal(h, before, after, what)
		require.False(h, u.OnlyMissing, what)
		staysTTL := func(p string) bool {
			return before[p].mode == client.ModeTTL && then[p].mode != client.ModeTTL && before.hasEphemeralWithin(p)
		}
		require.True(h, theirs != nil || slices.ContainsFunc(before.within(u.Path), staysTTL), what)
	case len(theirs) == 0:
		require.Equal(h, before.afterUndo(then, u.Path, u.OnlyMissing), after, what)
	}
}

func TestUndoReturnsToAnyMomentOfARandomHistory(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			s := startUndoServer(t)
			h := &historian{undoServer: s, Rand: rand.New(rand.NewPCG(seed, 0)), zk: s.dial(), tree: model{}}
			require.NoError(t, h.zk.AddAuth(t.Context(), wire.SchemeOperator, nil))
			var moments []zxid.Zxid
			var trees []model
			for range 15 {
				for range 1 + h.IntN(3) {
					moments, trees = append(moments, s.lastZxid()), append(trees, h.tree)
					for range h.IntN(20) {
						h.write()
					}
				}
				i := len(moments) - 1 - h.IntN(min(len(moments), 8))
				h.goBack(moments[i], trees[i])
			}
		})
	}
}
