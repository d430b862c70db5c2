package disk

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// foundedAlone returns a disk on which server 1 has founded a cluster alone, and then created some znodes.
func foundedAlone(t *testing.T, znodes int) *vfs.Memory {
	t.Helper()
	fsys := vfs.NewMemory()
	model := &diskModel{state: replica.NewState()}
	var err error
	model.disk, _, _, _, err = Open(options(fsys))
	require.NoError(t, err)
	require.NoError(t, model.write(1+znodes))
	require.NoError(t, model.execute(zab.PersistOp{Kind: zab.PersistMark, Zxid: zxid.New(1, 0), Cluster: cluster}, func() {}))
	require.NoError(t, model.disk.Close(true))
	return fsys
}

// TestServerThatRanAloneGetsANodeTable: with other voters in the table, its directory is set aside unless clients have
// written to it.
func TestServerThatRanAloneGetsANodeTable(t *testing.T) {
	for _, test := range []struct {
		name   string
		znodes int
		server zxid.ServerID
		others bool
		aside  bool
		wrong  string
	}{
		{"unused, with the same number", 0, 1, true, true, ""},
		{"unused, with another number", 0, 2, true, true, ""},
		{"used, with the same number", 3, 1, true, false, ""},
		{"used, with another number", 3, 2, true, false, "/data has 3 znodes that clients wrote"},
		{"still alone", 0, 1, false, false, ""},
		{"alone, with another number", 0, 2, false, false, "belongs to server 1"},
	} {
		o := options(foundedAlone(t, test.znodes))
		o.Server, o.Others, o.Incarnation = test.server, test.others, [16]byte{2}
		d, _, recovered, found, err := Open(o)
		if test.wrong != "" {
			if err == nil || !strings.Contains(err.Error(), test.wrong) {
				t.Errorf("%s: got %v, want %q", test.name, err, test.wrong)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
			continue
		}
		if aside := found.SetAside != ""; aside != test.aside || (recovered.Last == 0) != aside || found.Fresh != aside {
			t.Errorf("%s: got %+v after %s, want set aside: %v", test.name, found, recovered.Last, test.aside)
		}
		if id := d.Identity(); id.Server != test.server {
			t.Errorf("%s: the directory belongs to server %d", test.name, id.Server)
		}
		_ = d.Close(true)
	}
}

// The session of a health check causes the id. After a crash, its record may be in the tree or only in the log.
func TestEpochIDIsNoWriteOfAClient(t *testing.T) {
	state := replica.NewState()
	state.Apply(record.View(record.Append(nil, 0, zxid.New(1, 0), record.Epoch, nil)), nil)
	for _, z := range []zxid.Zxid{zxid.New(1, 1), zxid.New(1, 2)} { // the second one replaces the list
		txn := tree.Transaction{
			Op:         tree.OpMulti,
			Identities: tree.NewIdentities([]tree.Identity{tree.Super}),
			Body:       lineage.EncodeAddEpochIDMulti(state.Tree, z.Epoch(), 7),
		}
		id := record.View(record.Append(nil, state.Chain, z, record.Transaction, tree.AppendTransaction(nil, &txn)))
		require.Zero(t, countWrittenZnodes(state, &zab.Recovered{Tail: []record.Record{id}}))
		state.Apply(id, nil)
		require.NotEmpty(t, lineage.ReadEpochList(state.Tree).IDs)
		require.Zero(t, countWrittenZnodes(state, &zab.Recovered{}))
	}
}

// TestCrashWhileADirectoryIsSetAside cuts the power at every operation. The next start completes the work.
func TestCrashWhileADirectoryIsSetAside(t *testing.T) {
	for at, done := 0, false; !done; at++ {
		for seed := range uint64(4) {
			mem, n := foundedAlone(t, 0), 0
			o := options(vfs.Faulty{Base: mem, Hook: func(op vfs.Op, _ string) error {
				if n++; op.ModifiesDisk() && n > at {
					return vfs.ErrPowerCut
				}
				return nil
			}})
			o.Server, o.Others, o.Incarnation = 2, true, [16]byte{2}
			_, _, _, _, err := Open(o)
			done = err == nil
			o.FS = mem.CloneAfterPowerCut(rand.New(rand.NewPCG(seed, uint64(at))))
			d, _, recovered, found, err := Open(o)
			if err != nil {
				t.Fatalf("power cut at %d, seed %d: %v", at, seed, err)
			}
			if recovered.Last != 0 || !found.Fresh || d.Identity().Server != 2 {
				t.Fatalf("power cut at %d, seed %d: got %+v after %s", at, seed, found, recovered.Last)
			}
			_ = d.Close(true)
			kept := 0
			for _, dir := range []string{"/data", "/data/log", "/data/snap"} {
				names, _ := o.FS.List(dir)
				for _, name := range names {
					if strings.HasPrefix(name, "set-aside-") {
						kept++
					}
				}
			}
			if kept < 3 { // identity, meta and a segment of the log
				t.Fatalf("power cut at %d, seed %d: only %d files were kept", at, seed, kept)
			}
		}
	}
}

// A directory without znodes may still have a vote on which others depend, or a client's change of the root.
func TestDirectoryThatMattersIsNotSetAside(t *testing.T) {
	members := func(ids ...zxid.ServerID) []byte {
		cfg := zab.Configuration{Cluster: cluster}
		for _, id := range ids {
			cfg.Members = append(cfg.Members, zab.Member{ID: id, Voter: true, Incarnation: zab.Incarnation{byte(id)}})
		}
		return zab.AppendConfiguration(nil, &cfg)
	}
	write := func(op tree.Op, body []byte) []byte {
		return tree.AppendTransaction(nil, &tree.Transaction{Op: op, Body: body})
	}
	root := []byte("/")
	setData := wire.SetDataRequest{Path: root, Data: []byte("x"), Version: -1}
	setACL := wire.SetACLRequest{Path: root, ACL: wire.NewACLs(wire.WorldAnyone(wire.PermRead)), Version: -1}
	for name, test := range map[string]struct {
		founders []byte
		kind     record.Kind
		next     []byte
	}{
		"one of two founders":      {members(1, 2), record.Transaction, nil},
		"a guest of a lone server": {members(2), record.Transaction, nil},
		"the last of two members":  {members(1, 2), record.Config, members(1)},
		"the root has data":        {members(1), record.Transaction, write(tree.OpSetData, setData.Append(nil))},
		"the root has an ACL":      {members(1), record.Transaction, write(tree.OpSetACL, setACL.Append(nil))},
	} {
		for _, committed := range []zxid.Zxid{0, zxid.New(1, 1)} {
			model, fsys := emptyServer(t)
			records := []record.Record{record.View(record.Append(nil, 0, zxid.New(1, 0), record.Epoch, test.founders))}
			if test.next != nil {
				records = append(records, record.View(record.Append(nil, records[0].Chain, zxid.New(1, 1), test.kind, test.next)))
			}
			op := zab.PersistOp{Kind: zab.PersistAppend, Records: records, Committed: min(committed, records[len(records)-1].Zxid)}
			require.NoError(t, model.execute(op, func() {}))
			fsys.SimulateProcessDeath()
			o := options(fsys)
			o.Others = true
			_, _, _, found, err := Open(o)
			require.NoError(t, err, name)
			require.Empty(t, found.SetAside, name)
		}
	}
}

// Even without znodes, a restored directory keeps new zxids above those of the old cluster.
func TestRestoredDirectoryIsNeverSetAside(t *testing.T) {
	restored := zab.Configuration{Cluster: cluster, Table: zab.RestoredTable,
		Members: []zab.Member{{ID: 1, Voter: true, Incarnation: zab.Incarnation{1}}}}
	model, fsys := emptyServer(t)
	first := record.View(record.Append(nil, 0, zxid.New(1, 0), record.Epoch, zab.AppendConfiguration(nil, &restored)))
	require.NoError(t, model.execute(zab.PersistOp{Kind: zab.PersistAppend, Records: []record.Record{first}, Committed: first.Zxid}, func() {}))
	fsys.SimulateProcessDeath()
	o := options(fsys)
	o.Others, o.Server = true, 2
	_, _, _, _, err := Open(o)
	require.ErrorContains(t, err, "was restored for server 1")
	fsys.SimulateProcessDeath()
	o.Server = 1
	_, _, _, found, err := Open(o)
	require.NoError(t, err)
	require.Empty(t, found.SetAside)
}
