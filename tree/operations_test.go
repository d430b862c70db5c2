package tree

import (
	"reflect"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestEveryWriteHasAWholeRow(t *testing.T) {
	for code := wire.OpCode(-100); code < 10_000; code++ {
		isWrite := code.Class() == wire.ClassWrite || code.Class() == wire.ClassReconfig
		row := operationOf(code)
		if isWrite && (row == &noOperation || row.usage == inMulti) {
			t.Errorf("%s is a write, but has no row as one in operations", code)
		}
	}
	for i := range operations {
		row := &operations[i]
		columns := reflect.ValueOf(*row)
		for column := range columns.NumField() {
			if columns.Field(column).IsZero() {
				t.Errorf("%s lacks the column %s", row.code, columns.Type().Field(column).Name)
			}
		}
		if operationOf(row.code) != row || (row.usage != inMulti && row.number.operation() != row) {
			t.Errorf("%s shares a number with another row", row.code)
		}
		if (row.number == onlyInMulti) != (row.usage == inMulti) || (row.record == recordOwn) != (row.action == actionOwn) {
			t.Errorf("the columns of %s contradict each other", row.code)
		}
	}
}

// TestOperationTableMatchesBehaviour applies an example of each operation on znodes. What changes the tree is audited, and what enlarges it is
// seen by the memory limit.
func TestOperationTableMatchesBehaviour(t *testing.T) {
	long := strings.Repeat("x", 500)
	withTTL := func(path string, flags wire.CreateFlags, ms int64) []byte {
		return (&wire.CreateRequest{Path: []byte(path), Data: []byte(long), ACL: openACL, Flags: flags, TTLMs: ms}).AppendTTL(nil)
	}
	examples := map[wire.OpCode][]byte{
		wire.OpCreate:          createBody("/new", long, 0, openACL),
		wire.OpCreate2:         createBody("/new", long, 0, openACL),
		wire.OpCreateContainer: createBody("/new", long, wire.FlagContainer, openACL),
		wire.OpCreateTTL:       withTTL("/new", wire.FlagTTL, 1000),
		wire.OpCreateParents:   withTTL("/new/below", 0, 0),
		wire.OpDelete:          pathVersion("/a", -1),
		wire.OpDeleteRecursive: (&wire.DeleteRecursiveRequest{Path: []byte("/a"), Version: -1}).Append(nil),
		wire.OpSetData:         setBody("/a", long, -1),
		wire.OpSetACL: (&wire.SetACLRequest{Path: []byte("/a"), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAdmin)),
			Version: -1}).Append(nil),
		wire.OpCheck:          pathVersion("/a", -1),
		wire.OpCheckNotExists: wire.AppendString(nil, "/new"),
		wire.OpCheckCzxid:     nil, // needs the znode

		wire.OpKeeperCheckNotExists: pathVersion("/new", -1),
		wire.OpCreateIfNotExists:    createBody("/new", long, 0, openACL),
		wire.OpRemoveRecursive:      pathVersion("/a", 1),
		wire.OpCheckStat:            anyStat().Append(pathVersion("/a", -1)),
		wire.OpTryRemove:            pathVersion("/a", -1),
	}
	for _, row := range operations {
		if row.action == actionOwn || row.action == actionReap {
			continue
		}
		body, ok := examples[row.code]
		if !ok {
			t.Errorf("%s has no example here", row.code)
			continue
		}
		for _, op := range []Op{row.number, OpMulti} {
			if op == onlyInMulti || (op == OpMulti && row.usage == alone) {
				continue
			}
			f := newFixture(t)
			f.settings |= SettingExtendedTypes
			f.mustCreate("/a", "", 0)
			if row.code == wire.OpCheckCzxid {
				body = (&wire.CheckCzxidRequest{Path: []byte("/a"), Czxid: f.stat("/a").Czxid, Version: -1}).Append(nil)
			}
			request := body
			if op == OpMulti {
				request = multiBody(subOp{row.code, body})
			}
			txn := f.transaction(op, request)
			most := GrowthMax(AppendTransaction(nil, &txn))
			foreseen := most > 0 && f.tree.Growth(&txn).Total() > 0 && f.tree.Enlarges(&txn)
			before := f.tree.Digest()
			f.apply(op, request)
			if f.res.Failed() {
				t.Errorf("%s as %s: the example fails: %v %v", row.code, op, f.res.Err, f.res.Multi)
			}
			if changed := f.tree.Digest() != before; changed != (row.auditName() != "") {
				t.Errorf("%s as %s: its name in the audit log is %q; it has changed the tree: %t", row.code, op, row.audit, changed)
			}
			if foreseen != (f.res.Grown > 0) || f.res.Grown > most {
				t.Errorf("%s as %s: the tree grew by %d bytes; foreseen: %t, at most %d", row.code, op, f.res.Grown, foreseen, most)
			}
		}
	}
}
