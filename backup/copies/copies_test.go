package copies

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ledger is a history, with the truth about its changes.
type ledger struct {
	name    string
	records []record.Record
	changes []stamp
	clock   int64
	// views has what clients could see after each step.
	views []view
	// identifies is set if its leaders give their epochs ids.
	identifies bool
}

// view is a model of the lasting znodes, which shares no code with the tree or its survey.
type view struct {
	znodes  map[string]znode
	numbers int // the next sequence number below the root, which is the parent of all znodes
}

type znode struct {
	created, written stamp
	acl              int64 // the time of its last setACL, which makes each ACL unique
	aclVersion       int
}

// after returns the view after a step that succeeds.
func (v view) after(verb, path string, at stamp) view {
	next := view{map[string]znode{}, v.numbers}
	maps.Copy(next.znodes, v.znodes)
	n := v.znodes[path]
	switch verb {
	case "enqueue":
		path = fmt.Sprintf("%s%010d", path, v.numbers)
		fallthrough
	case "create", "persist":
		next.znodes[path] = znode{created: at, written: at}
		next.numbers++
	case "lock":
		next.numbers++
	case "set":
		n.written = at
		next.znodes[path] = n
	case "acl":
		n.acl = at.ms
		n.aclVersion++
		next.znodes[path] = n
	case "delete":
		delete(next.znodes, path)
	}
	return next
}

func (l ledger) view() view {
	if len(l.views) == 0 {
		return view{}
	}
	return l.views[len(l.views)-1]
}

// session is that of all clients. It begins with the first transaction.
var session = uint64(zxid.New(1, 1))

func configuration(cluster byte) []byte {
	return zab.AppendConfiguration(nil, &zab.Configuration{Cluster: [16]byte{cluster}, Members: []zab.Member{{ID: 1, Voter: true}}})
}

func newLedger() ledger { return beginLedger(true) }

func beginLedger(identifies bool) ledger {
	l := ledger{clock: 1_000_000, identifies: identifies}.with(zxid.New(1, 0), record.Epoch, configuration(1))
	return l.then("session").identified().then("create /a").then("create /b").then("create /c")
}

func (l ledger) last() record.Record { return l.records[len(l.records)-1] }

func (l ledger) with(z zxid.Zxid, kind record.Kind, body []byte) ledger {
	var chain uint64
	if len(l.records) > 0 {
		chain = l.last().Chain
	}
	l.records = append(slices.Clip(l.records), record.View(record.Append(nil, chain, z, kind, body)))
	return l
}

// elect begins an epoch whose leader has this clock.
func (l ledger) elect(clock int64) ledger {
	l.name += fmt.Sprint(", leader ", clock)
	l.clock = clock
	return l.with(zxid.New(l.last().Zxid.Epoch()+1, 0), record.Epoch, nil).identified()
}

func (l ledger) identified() ledger {
	if !l.identifies {
		return l
	}
	txn := tree.Transaction{
		Op:         tree.OpMulti,
		Identities: tree.NewIdentities([]tree.Identity{tree.Super}),
		Body:       lineage.EncodeAddEpochIDMulti(l.state().Tree, l.last().Zxid.Epoch(), lineage.ID(l.clock)),
	}
	return l.with(l.last().Zxid+1, record.Transaction, tree.AppendTransaction(nil, &txn))
}

// then adds a transaction, such as "set /a".
func (l ledger) then(step string) ledger {
	var verb, path string
	_, _ = fmt.Sscan(step, &verb, &path) // some have no path
	l.clock++
	txn := tree.Transaction{TimeMs: l.clock, Origin: 1}
	open := wire.NewACLs(wire.WorldAnyone(wire.PermAll))
	isChange := true
	switch verb {
	case "create":
		txn.Op, txn.Body = tree.OpCreate, (&wire.CreateRequest{Path: []byte(path), ACL: open}).Append(nil)
	case "set":
		txn.Op, txn.Body = tree.OpSetData, (&wire.SetDataRequest{Path: []byte(path), Data: []byte("x"), Version: -1}).Append(nil)
	case "delete":
		txn.Op, txn.Body = tree.OpDelete, (&wire.PathVersionRequest{Path: []byte(path), Version: -1}).Append(nil)
	case "acl":
		own := wire.NewACLs(wire.WorldAnyone(wire.PermAll), wire.ACL{Perms: wire.PermRead, ID: wire.ID{Scheme: "digest", ID: fmt.Sprint(l.clock, ":x")}})
		txn.Op, txn.Body = tree.OpSetACL, (&wire.SetACLRequest{Path: []byte(path), ACL: own, Version: -1}).Append(nil)
	case "persist": // an ephemeral znode becomes one that lasts
		body := (&wire.PathVersionRequest{Path: []byte(path), Version: -1}).Append(wire.AppendMultiOp(nil, wire.OpDelete))
		body = (&wire.CreateRequest{Path: []byte(path), ACL: open}).Append(wire.AppendMultiOp(body, wire.OpCreate))
		txn.Op, txn.Body = tree.OpMulti, wire.AppendMultiEnd(body)
	case "enqueue":
		txn.Op, txn.Body = tree.OpCreate, (&wire.CreateRequest{Path: []byte(path), ACL: open, Flags: wire.FlagPersistentSequential}).Append(nil)
	case "session":
		txn.Op, txn.Body, isChange = tree.OpCreateSession, tree.AppendSessionBody(nil, 4000, [16]byte{}, 0), false
	case "lock":
		txn.Op, txn.Session, isChange = tree.OpCreate, session, false
		txn.Body = (&wire.CreateRequest{Path: []byte(path), ACL: open, Flags: wire.FlagEphemeral}).Append(nil)
	case "expire":
		txn.Op, txn.Session, isChange = tree.OpCloseSession, session, false
	case "fail":
		txn.Op, txn.Body, isChange = tree.OpDelete, (&wire.PathVersionRequest{Path: []byte("/none"), Version: -1}).Append(nil), false
	}
	l.name += ", " + step
	l = l.with(l.last().Zxid+1, record.Transaction, tree.AppendTransaction(nil, &txn))
	l.views = append(slices.Clip(l.views), l.view().after(verb, path, stamp{l.last().Zxid, l.clock}))
	if isChange {
		l.changes = append(slices.Clip(l.changes), stamp{l.last().Zxid, l.clock})
	}
	return l
}

func (l ledger) contains(other ledger) bool {
	return len(other.changes) <= len(l.changes) && slices.Equal(l.changes[:len(other.changes)], other.changes)
}

func (l ledger) state() *replica.State {
	s := replica.NewState()
	for _, r := range l.records {
		s.Apply(r, nil)
	}
	return s
}

// form is how a copy keeps its history.
type form string

const (
	asLog      form = "log"
	asSnapshot form = "snapshot"
	asRestored form = "restored"
)

func (l ledger) examine(t *testing.T, dir string, f form, wanted []Mark) Report {
	t.Helper()
	state := l.state()
	if f == asRestored {
		if l.identifies {
			recordSource(state)
		}
		state.Config = configuration(2)
		state.Zxid, state.Chain = zxid.New(1200, 3), 77
		state.Spans = []record.Span{{Epoch: 1, Last: 50}, {Epoch: 1200, Last: 3}}
	}
	if f != asLog {
		dir = ""
	}
	loaded := backup.Loaded{State: state}
	if f == asLog && l.identifies { // the others cover the replay of the log before a snapshot
		loaded.State = replica.NewState()
		for _, r := range l.records {
			loaded.LastChange.ApplyAndTrack(loaded.State, r)
		}
	}
	return Examine(&loaded, dir, wanted)
}

// recordSource replaces the list of epochs by that of a new cluster to which the state was restored.
func recordSource(state *replica.State) {
	list := lineage.EpochList{IDs: map[zxid.Epoch]lineage.ID{1: 5, 1200: lineage.ID(state.Chain)}, Replaced: zxid.New(1200, 2), Source: state.TreeHistory()}
	set := wire.SetDataRequest{Path: []byte(lineage.Path), Data: list.Bytes(), Version: -1}
	txn := tree.Transaction{Op: tree.OpSetData, Identities: tree.NewIdentities([]tree.Identity{tree.Super}), Body: set.Append(nil)}
	state.Tree.Apply(state.Zxid+1, &txn, nil, nil, &tree.Result{})
}

func (l ledger) store(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	log, _, err := wal.Open(vfs.OS{}, wal.Options{Dir: filepath.Join(dir, "log"), SegmentBytes: 1 << 16, Create: true})
	require.NoError(t, err)
	require.NoError(t, log.Append(l.records))
	require.NoError(t, log.Close())
	return dir
}

// prefixes returns the ledger after each of these steps, and before the first.
func prefixes(l ledger, steps ...string) []ledger {
	all := []ledger{l}
	for _, step := range steps {
		all = append(all, all[len(all)-1].then(step))
	}
	return all
}

// Every server of the first epoch may be rolled back, and begin an epoch 2 of its own, in one of two ways.
func TestAnswersForAllPairsOfCopies(t *testing.T) {
	t.Run("with ids", func(t *testing.T) { checkAllPairs(t, true) })
	t.Run("without", func(t *testing.T) { checkAllPairs(t, false) })
}

func checkAllPairs(t *testing.T, identifies bool) {
	var ledgers []ledger
	for i, first := range prefixes(beginLedger(identifies), "set /a", "lock /lock", "acl /a", "delete /b", "fail", "create /d") {
		ledgers = append(ledgers, first)
		clock := int64(i+2) * 1_000_000
		ledgers = append(ledgers, prefixes(first.elect(clock), "expire", "delete /c", "set /a", "acl /a", "set /a")...)
		ledgers = append(ledgers, prefixes(first.elect(clock+1000), "acl /a", "create /e", "expire", "set /a", "delete /e")...)
		// One history only uses up a sequence number. The other has the same znodes, and a later zxid in them.
		ledgers = append(ledgers, first.elect(clock+2000).then("create /job").then("delete /job"))
		ledgers = append(ledgers, first.elect(clock+3000).elect(clock+4000).then("expire"))
	}
	type copy struct {
		ledger
		form form
		dir  string
	}
	var all []copy
	var marks []Mark
	for _, l := range ledgers {
		dir := l.store(t)
		for _, f := range []form{asLog, asSnapshot, asRestored} {
			mark, err := ParseMark(l.examine(t, dir, f, nil).LastChange.String())
			require.NoError(t, err)
			if f == asLog {
				require.Equal(t, l.changes[len(l.changes)-1], mark.change, l.name)
			}
			all = append(all, copy{l, f, dir})
			marks = append(marks, mark)
		}
	}
	for _, c := range all {
		for i, answer := range c.examine(t, c.dir, c.form, marks).Answers {
			other := all[i]
			pair := fmt.Sprintf("%s%s\nis asked about %s%s\n%+v", c.form, c.name, other.form, other.name, answer)
			switch answer.Verdict {
			case lineage.Yes:
				require.True(t, c.contains(other.ledger) || c.hasEffectOf(other.ledger), pair)
			case lineage.No:
				// Without a log, the last change may be that of an ephemeral znode.
				hasIt := marks[i].IsDated() || slices.ContainsFunc(c.records, func(r record.Record) bool { return r.Chain == other.last().Chain })
				require.False(t, c.contains(other.ledger) && hasIt, pair)
			case lineage.Unknown:
				require.False(t, c.form == asLog && other.form == asLog, "two logs can always be compared: %s", pair)
				continues := slices.ContainsFunc(c.records, func(r record.Record) bool { return r.Chain == other.last().Chain })
				require.False(t, identifies && continues && other.form != asRestored, "ids show an unbroken history: %s", pair)
			}
		}
	}
}

// hasEffectOf reports whether two histories differ only by writes that leave the same znodes behind, such as two deletions of
// the same znode.
func (l ledger) hasEffectOf(other ledger) bool {
	want := other.view()
	return slices.ContainsFunc(l.views, func(v view) bool { return v.numbers == want.numbers && maps.Equal(v.znodes, want.znodes) })
}

// The vectors are equal up to the change, and the log has turned over.
func TestEpochNumberIsNoProof(t *testing.T) {
	for identifies, want := range map[bool]Answer{
		true:  {lineage.No, "this copy has another epoch with that number, so disks were rolled back"},
		false: {lineage.Unknown, "later, unless disks were rolled back"},
	} {
		lost := beginLedger(identifies).elect(2_000_000).then("set /a")
		mark := lost.examine(t, lost.store(t), asLog, nil).LastChange
		reused := beginLedger(identifies).elect(3_000_000).then("set /a").then("set /a")
		require.Equal(t, want, reused.examine(t, "", asSnapshot, []Mark{mark}).Answers[0])
	}
}

// A virtual machine that is resumed with its memory continues its epoch.
func TestLogOutweighsTheID(t *testing.T) {
	lost := newLedger().then("set /a")
	mark := lost.examine(t, lost.store(t), asLog, nil).LastChange
	resumed := newLedger()
	resumed.clock += 500
	resumed = resumed.then("set /b").then("set /b")
	require.Equal(t, lineage.No, resumed.examine(t, resumed.store(t), asLog, []Mark{mark}).Answers[0].Verdict)
}

func TestEqualZnodesWithLowerSequenceNumbers(t *testing.T) {
	for _, identifies := range []bool{true, false} {
		older := beginLedger(identifies).then("lock /lock")
		ask := func(newer ledger) lineage.Verdict {
			mark := newer.examine(t, "", asSnapshot, nil).LastChange
			return older.examine(t, "", asSnapshot, []Mark{mark}).Answers[0].Verdict
		}
		require.Equal(t, lineage.No, ask(older.then("create /job").then("delete /job")))
		require.Equal(t, lineage.Yes, ask(older.then("expire")))
	}
}

func TestOldBackupIsFoundWithoutALog(t *testing.T) {
	old := newLedger().elect(2_000_000).then("create /d").then("set /a")
	mark := old.examine(t, "", asSnapshot, nil).LastChange
	later := old.elect(3_000_000).then("set /a").then("acl /a")
	require.Equal(t, lineage.Yes, later.examine(t, "", asSnapshot, []Mark{mark}).Answers[0].Verdict)
}

func TestSessionThatExpiresAfterASnapshotIsNoChange(t *testing.T) {
	before := beginLedger(false).then("lock /lock").then("set /a")
	l := before.then("expire")
	dir := ledger{records: l.records}.store(t)
	require.NoError(t, os.Mkdir(filepath.Join(dir, "snap"), 0o700))
	_, err := disk.WriteStateSnapshot(vfs.OS{}, filepath.Join(dir, "snap"), l.state())
	require.NoError(t, err)
	mark := l.examine(t, dir, asLog, nil).LastChange
	require.Equal(t, before.last().Zxid, mark.Zxid())
	require.Equal(t, time.UnixMilli(before.clock), mark.Time())
}

func TestCreationWithThePathOfAnEphemeralZnodeIsAChange(t *testing.T) {
	older := newLedger().then("lock /job")
	for _, step := range []string{"persist /job", "enqueue /job"} {
		newer := older.then(step)
		mark := newer.examine(t, newer.store(t), asLog, nil).LastChange
		require.Equal(t, lineage.No, older.examine(t, older.store(t), asLog, []Mark{mark}).Answers[0].Verdict, step)
	}
}

func TestDamagedMarkIsRefused(t *testing.T) {
	text := newLedger().examine(t, "", asSnapshot, nil).LastChange.String()
	for i := range text {
		_, err := ParseMark(text[:i])
		require.Error(t, err, "cut off at %d", i)
		_, err = ParseMark(text[:i] + string(text[i]^1) + text[i+1:])
		require.Error(t, err, "changed at %d", i)
	}
}

// The marks of 0.17.0 have a checksum without sequence numbers, and one more field.
func TestMarkOfAnotherVersionIsRefused(t *testing.T) {
	_, err := ParseMark("0x100000003:ag3ihyfqv42lxj5v4ac4rv7twpgib7ethiaaaagbqdxniaxlvol7bdgfy7fcmaabfdfa")
	require.ErrorIs(t, err, errOtherVersion)
}
