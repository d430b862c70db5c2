package zookeeper

import (
	"bytes"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/wire"
)

// counter is a Receiver that counts znodes.
type counter struct{ nodes int }

func (*counter) Session(*wire.MirrorSession) error { return nil }
func (n *counter) Node(*wire.MirrorNode) error     { n.nodes++; return nil }
func (*counter) Copied(int64) error                { return nil }
func (*counter) Transaction(int64, []byte) error   { return nil }

// sample returns a snapshot with one session, one ACL and two znodes.
func sample() []byte {
	b := wire.AppendInt(wire.AppendLong(wire.AppendInt(nil, 1), 5), 4000)
	b = append(wire.AppendLong(wire.AppendInt(b, 1), 1), wire.NewACLs(wire.WorldAnyone(1)).Bytes()...)
	for _, path := range []string{"", "/a"} {
		b = wire.AppendLong(wire.AppendString(wire.AppendString(b, path), "data"), 1)
		b = append(b, make([]byte, statBytes)...)
	}
	return wire.AppendString(b, "/")
}

func FuzzReadTree(f *testing.F) {
	f.Add(sample())
	f.Add(wire.AppendInt(nil, 1<<30))
	f.Fuzz(func(t *testing.T, b []byte) {
		var n counter
		var err error
		if used := allocation.Bytes(func() { err = ReadTree(bytes.NewReader(b), &n) }); used > uint64(64*len(b)+256<<10) {
			t.Errorf("decoding a snapshot of %d bytes allocates %d", len(b), used)
		}
		if err == nil && n.nodes > len(b)/statBytes {
			t.Errorf("%d nodes in %d bytes", n.nodes, len(b))
		}
	})
}

func TestReadTree(t *testing.T) {
	var n counter
	if err := ReadTree(bytes.NewReader(sample()), &n); err != nil || n.nodes != 2 {
		t.Errorf("%d nodes, %v", n.nodes, err)
	}
	for cut := range sample() {
		if err := ReadTree(bytes.NewReader(sample()[:cut]), &n); err == nil {
			t.Errorf("a snapshot that was cut off after %d bytes is accepted", cut)
		}
	}
}

func FuzzTransaction(f *testing.F) {
	b := wire.AppendLong(wire.AppendLong(wire.AppendInt(wire.AppendLong(nil, 1), 2), 3), 4)
	f.Add(append(wire.AppendInt(b, int32(wire.OpMulti)), 0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0, 6, 0, 0, 0, 2, '/', 'a'))
	f.Add(append(wire.AppendInt(b, int32(wire.OpCloseSession)), 0, 0, 0, 1, 0, 0, 0, 2, '/', 'a'))
	f.Fuzz(func(t *testing.T, b []byte) {
		var txn Transaction
		ok := false
		if used := allocation.Bytes(func() { ok = txn.Decode(b) }); used > uint64(16*len(b)+64<<10) {
			t.Errorf("decoding a transaction of %d bytes allocates %d", len(b), used)
		}
		if !ok {
			return
		}
		for c := range txn.Changes {
			if wire.CheckPath(c.Path) != wire.OK {
				t.Errorf("a change has the invalid path %q", c.Path)
			}
		}
	})
}
