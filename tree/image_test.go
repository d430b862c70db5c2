package tree

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestZnodeIsSmall(t *testing.T) {
	if got := unsafe.Sizeof(znode{}); got > 48 {
		t.Errorf("got %d bytes, want at most 48", got)
	}
}

// Next may run concurrently with readers. The race detector checks that in this test.
func TestImageDuringReads(t *testing.T) {
	f := newFixture(t)
	for i := range 500 {
		f.mustCreate(fmt.Sprintf("/n%03d", i), "data", 0)
	}
	img := f.tree.BeginImage()
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			who, dst := &Reader{}, []byte(nil)
			for i := range 500 {
				dst, _ = f.tree.Read(wire.OpGetData, watchRecord(fmt.Sprintf("/n%03d", i)), who, dst[:0])
				dst, _ = f.tree.Read(wire.OpGetChildren2, watchRecord("/"), who, dst[:0])
			}
		})
	}
	var stream []byte
	for done := false; !done; {
		stream, done = img.Next(stream, 10)
	}
	readers.Wait()
	restored, err := Restore(bytes.NewReader(stream), OneByOne)
	if err != nil || restored.Digest() != f.tree.Digest() {
		t.Errorf("restore: %v", err)
	}
}

// A restored tree behaves exactly like the original.
func TestRestoredTreeBehavesTheSame(t *testing.T) {
	f := newFixture(t)
	private := wire.NewACLs(wire.ACL{Perms: 31, ID: wire.ID{Scheme: "digest", ID: "u:h"}})
	f.mustCreate("/q", "", 0)
	f.mustCreate("/q/s-", "", 2)
	f.mustCreate("/e", "", 1)
	f.apply(OpCreate, createBody("/p", "", 0, private))
	f.apply(OpCreateContainer, createBody("/c", "", 4, openACL))
	f.apply(OpCreate, createBody("/tmp", "", 0, wire.NewACLs(wire.WorldAnyone(3))))
	f.setACL("/tmp", private, -1) // frees an ACL id
	stream, _ := f.tree.BeginImage().Next(nil, 1000)
	restored, err := Restore(bytes.NewReader(stream), OneByOne)
	require.NoError(t, err)
	if restored.NodeCount() != f.tree.NodeCount() || restored.DataBytes() != f.tree.DataBytes() ||
		restored.EphemeralCount() != 1 || restored.LastApplied() != f.tree.LastApplied() {
		t.Errorf("restored: %d nodes, %d bytes, %d ephemerals at %v", restored.NodeCount(), restored.DataBytes(),
			restored.EphemeralCount(), restored.LastApplied())
	}
	var res Result
	for i, txn := range []Transaction{
		{Op: OpCreate, Body: createBody("/q/s-", "", 2, openACL)},
		{Op: OpSetData, Body: setBody("/p", "x", -1)},
		{Op: OpCreate, Body: createBody("/c/x", "", 0, private)},
		{Op: OpDelete, Body: pathVersion("/c/x", -1)},
		{Op: OpReap, Body: pathRecord("/c")},
		{Op: OpCloseSession, Session: f.session},
	} {
		f.lastZxid++
		f.tree.Apply(f.lastZxid, &txn, nil, nil, &f.res)
		restored.Apply(f.lastZxid, &txn, nil, nil, &res)
		if res.Err != f.res.Err || res.Path != f.res.Path || restored.Digest() != f.tree.Digest() {
			t.Errorf("step %d: got %v %q, want %v %q", i, res.Err, res.Path, f.res.Err, f.res.Path)
		}
	}
}

func restore(t testing.TB, stream []byte) *Tree {
	t.Helper()
	restored, err := Restore(bytes.NewReader(stream), OneByOne)
	require.NoError(t, err)
	return restored
}

// Marks are reused after 65,536 images. Marks that an abandoned image left behind must not make a
// later image skip nodes.
func TestAbandonedImagesLeaveNoStaleMarks(t *testing.T) {
	f := newFixture(t)
	f.mustCreate("/a", "", 0)
	f.mustCreate("/b", "", 0)
	f.tree.BeginImage().Next(nil, 1000)
	for range 1<<16 - 2 {
		img := f.tree.BeginImage()
		img.Next(nil, 4) // a part of the image
		img.Close()
	}
	stream, _ := f.tree.BeginImage().Next(nil, 1000)
	if restored := restore(t, stream); restored.Digest() != f.tree.Digest() {
		t.Error("the image is incomplete")
	}
}
