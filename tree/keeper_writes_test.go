package tree

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

var keeperWrites = []wire.OpCode{wire.OpKeeperCheckNotExists, wire.OpCreateIfNotExists, wire.OpRemoveRecursive, wire.OpCheckStat, wire.OpTryRemove}

// anyStat returns the Stat with which checkStat compares nothing.
func anyStat() *wire.Stat {
	var s wire.Stat
	r := wire.NewReader(bytes.Repeat([]byte{0xff}, wire.StatBytes))
	s.Decode(&r)
	return &s
}

func newFixtureInFormat3(t *testing.T) *fixture {
	f := newFixture(t)
	f.format3 = true
	require.Equal(t, wire.OK, f.apply(OpSetFormat, nil))
	return f
}

func TestFormatDecidesFlagsAndImage(t *testing.T) {
	for _, row := range []struct {
		f       *fixture
		flags   string
		version byte
	}{
		{newFixture(t), "\xc1\xa0", 4},
		{newFixtureInFormat3(t), "\xf3\xe0", 5},
	} {
		image, _ := row.f.tree.BeginImage().Next(nil, 100)
		require.Equal(t, row.version, image[recordPrefixBytes])
		var err error
		row.f.tree, err = Restore(bytes.NewReader(image), OneByOne)
		require.NoError(t, err)
		flags, _, _ := row.f.get(wire.PathKeeperFlags)
		require.Equal(t, row.flags, flags)
	}
}

func TestCheckStatComparesEachField(t *testing.T) {
	f := newFixtureInFormat3(t)
	f.mustCreate("/a", "x", wire.FlagEphemeral)
	actual := f.stat("/a")
	require.Equal(t, wire.OK, f.apply(opCheckStat, actual.Append(pathVersion("/a", 0))))
	for i := range reflect.TypeFor[wire.Stat]().NumField() {
		expected := anyStat()
		reflect.ValueOf(expected).Elem().Field(i).SetInt(77)
		require.Equal(t, wire.ErrBadVersion, f.apply(opCheckStat, expected.Append(pathVersion("/a", 0))), "field %d", i)
	}
	require.Equal(t, wire.ErrMarshalling, f.apply(opCheckStat, pathVersion("/a", 0)))
}

func TestKeeperWritesAndACLs(t *testing.T) {
	f := newFixtureInFormat3(t)
	for _, path := range []string{"/closed", "/closed/a", "/open", "/open/leaf"} {
		f.mustCreate(path, "", 0)
	}
	f.setACL("/closed", wire.NewACLs(wire.WorldAnyone(wire.PermAdmin)), -1)
	f.setACL("/open/leaf", wire.NewACLs(wire.WorldAnyone(wire.PermAdmin)), -1)
	for _, s := range []step{
		{op: wire.OpCreateIfNotExists, path: "/closed/new"},
		{op: wire.OpKeeperCheckNotExists, path: "/closed", version: 7},
		{op: wire.OpCheckStat, path: "/closed"},
		{op: wire.OpTryRemove, path: "/closed/missing"},
		{op: wire.OpRemoveRecursive, path: "/closed/missing", limit: 9},
		{op: wire.OpRemoveRecursive, path: "/open", limit: 9},
	} {
		op, _ := OpFor(s.op)
		require.Equal(t, wire.ErrNoAuth, f.apply(op, s.body()), "%+v", s)
	}
	require.Equal(t, wire.OK, f.apply(opCreateIfNotExists, createBody("/closed/a", "", 0, openACL)))
}

func TestKeeperWritesFireWatchesOnlyForChanges(t *testing.T) {
	f := newFixtureInFormat3(t)
	for _, row := range []struct {
		step
		events int
	}{
		{step{op: wire.OpRemoveRecursive, limit: 1}, 0},
		{step{op: wire.OpCreateIfNotExists}, 1},
		{step{op: wire.OpCreateIfNotExists}, 0},
		{step{op: wire.OpTryRemove, version: 7}, 0},
		{step{op: wire.OpTryRemove}, 1},
		{step{op: wire.OpCreateIfNotExists}, 1},
		{step{op: wire.OpRemoveRecursive, limit: 1}, 1},
	} {
		row.path = "/a"
		f.watch(1, wire.OpExists, row.path)
		op, _ := OpFor(row.op)
		require.Equal(t, wire.OK, f.apply(op, row.body()))
		require.Len(t, f.takeEvents(), row.events, "%+v", row)
		require.Equal(t, row.events == 0, f.res.Skipped)
	}
}

func TestCreateIfNotExistsAtAQuota(t *testing.T) {
	f := newFixtureInFormat3(t)
	f.settings |= SettingEnforceQuota
	for _, path := range []string{"/a", "/a/b", pathQuota + "/a"} {
		f.mustCreate(path, "", 0)
	}
	f.mustCreate(pathQuota+"/a"+quotaLimitsName, "countHardLimit=2", 0)
	f.mustCreate(pathQuota+"/a"+quotaStatsName, "", 0)
	require.Equal(t, wire.OK, f.apply(opCreateIfNotExists, createBody("/a/b", "", 0, openACL)))
	require.Equal(t, wire.ErrQuotaExceeded, f.apply(opCreateIfNotExists, createBody("/a/c", "", 0, openACL)))
}

func TestKeeperWritesHaveABudget(t *testing.T) {
	f := newFixtureInFormat3(t)
	f.mustCreate("/a", "", 0)
	for _, op := range keeperWrites {
		s := step{op: op, path: "/no/parent"}
		if op == wire.OpCreateIfNotExists || op == wire.OpCheckStat {
			s.path = "/a"
		}
		f.apply(OpMulti, multiBody(slices.Repeat([]subOp{{op, s.body()}}, 100)...))
		require.Greater(t, f.res.Cost, 100, "steps that change nothing are free: %s", op)
	}
	for range wire.DeleteLimitMax {
		f.mustCreate("/a/", "", wire.FlagPersistentSequential)
	}
	require.Equal(t, wire.ErrNotEmpty, f.apply(opRemoveRecursive, pathVersion("/a", -1)))
	f.delete("/a/0000000000", -1)
	require.Equal(t, wire.OK, f.apply(opRemoveRecursive, pathVersion("/a", -1)))
}

// A step that is skipped must not let a multi pass the limit of a full tree.
func TestEnlargesSeesThroughKeeperWrites(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	paths := []string{"/a", "/b", "/a/c", "/a/c/e"}
	ops := []wire.OpCode{wire.OpCreate, wire.OpSetData, wire.OpDelete, wire.OpCreateIfNotExists, wire.OpCreateIfNotExists, wire.OpTryRemove, wire.OpRemoveRecursive}
	f := newFixtureInFormat3(t)
	for range 50_000 {
		var steps []step
		var encoded []subOp
		for range 1 + random.IntN(6) {
			s := step{op: ops[random.IntN(len(ops))], path: paths[random.IntN(len(paths))], version: random.Int32N(2) - 1, limit: -1}
			s.data = strings.Repeat("x", []int{0, 10, 300, 5000}[random.IntN(4)])
			steps = append(steps, s)
			encoded = append(encoded, subOp{s.op, s.body()})
		}
		txn := f.transaction(OpMulti, multiBody(encoded...))
		enlarges := f.tree.Enlarges(&txn)
		f.apply(OpMulti, txn.Body)
		if f.res.Grown > 0 && !enlarges {
			for _, s := range steps {
				t.Log(s.op, s.path, len(s.data), s.version)
			}
			t.Fatalf("the tree grew by %d bytes", f.res.Grown)
		}
	}
}
