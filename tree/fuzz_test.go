package tree

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/wire"
)

func seedTransactions() []Transaction {
	return []Transaction{
		{Op: OpCreate, Body: createBody("/a", "x", 0, openACL)},
		{Op: OpDelete, Body: pathVersion("/n", -1), Identities: NewIdentities([]Identity{Super, {"ip", "::1"}})},
		{Op: OpSetData, Body: setBody("/n", "yy", 0)},
		{Op: OpMulti, Body: multiBody(subOp{wire.OpCreate, createBody("/b", "", 3, openACL)},
			subOp{wire.OpCheck, pathVersion("/n", 5)})},
		{Op: OpCreateParents, Body: createParentsBody("/n/p/q/r", "x", 2)},
		{Op: OpDeleteRecursive, Body: deleteRecursiveBody("/n", -1, 5)},
		{Op: OpMulti, Body: multiBody(subOp{wire.OpCheckNotExists, pathRecord("/m")},
			subOp{wire.OpCreateParents, createParentsBody("/m/n", "", 0)},
			subOp{wire.OpDeleteRecursive, deleteRecursiveBody("/n", 0, 0)},
			subOp{wire.OpCheckCzxid, checkCzxidBody("/m", 7, -1)})},
		{Op: OpCreateSession, Body: AppendSessionBody(nil, 5, [16]byte{}, 1)},
		{Op: OpAttachSession, Session: 1<<32 + 1, Origin: 1, Body: AppendSessionBody(nil, 5, [16]byte{1, 2, 3}, 1)},
		{Op: OpCloseSession, Session: 1<<32 + 1},
		{Op: OpReap, Body: pathRecord("/c")},
		{Op: OpSetConfig, Body: []byte("text")},
		{Op: OpSetACL, Body: (&wire.SetACLRequest{Path: []byte("/n"), ACL: openACL, Version: -1}).Append(nil),
			Settings: SettingSASL},
	}
}

// clientOp returns the client's operation for a transaction.
func clientOp(op Op) wire.OpCode {
	switch op {
	case OpDeleteRecursive:
		return wire.OpDeleteRecursive
	case OpCreateParents:
		return wire.OpCreateParents
	}
	return wire.OpCode(op)
}

// FuzzApply decodes arbitrary bytes as a transaction and applies it to a small tree. Apply must not panic,
// the digest must be correct, a failure must change nothing, CheckForm must agree, and an image must restore.
func FuzzApply(f *testing.F) {
	for _, txn := range seedTransactions() {
		f.Add(AppendTransaction(nil, &txn))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var txn Transaction
		if n := allocation.Bytes(func() {
			if DecodeTransaction(b, &txn) != nil {
				txn = Transaction{Op: OpMulti, Body: b}
			}
		}); n > 16<<10 {
			t.Fatalf("decode allocates %d for %d bytes", n, len(b))
		}
		server := newFixture(t)
		server.mustCreate("/n", "x", 0)
		server.mustCreate("/n/e", "", 1)
		server.apply(OpCreateContainer, createBody("/c", "", 0, openACL))
		server.watches.AddPersistent(1, wire.WatchRecursive, []byte("/"))
		server.watches.AddPersistent(2, wire.WatchPersistent, []byte("/"))
		before := server.tree.Digest()
		server.tree.prefetch([][]byte{b, AppendTransaction(nil, &txn)})
		server.tree.Apply(server.lastZxid+1, &txn, server.watches, server, &server.res)
		if server.res.Failed() && server.tree.Digest() != before {
			t.Fatalf("%+v failed and changed the tree", txn)
		}
		if err := txn.CheckKnown(); err != nil && server.res.Err == wire.OK {
			t.Fatalf("%+v did not fail, although %v", txn, err)
		}
		server.res.AppendReply(nil, clientOp(txn.Op))
		if got, want := server.tree.Digest(), fullDigest(server.tree); got != want {
			t.Fatalf("incremental digest %x, full %x", got, want)
		}
		if op := clientOp(txn.Op); txn.Session == 0 && op.Class() == wire.ClassWrite {
			form := CheckForm(op, txn.Body, txn.Identities, txn.Settings)
			if form != wire.OK && form != server.res.Err {
				t.Fatalf("%+v: form %v, apply %v", txn, form, server.res.Err)
			}
			if err := txn.CheckKnown(); form == wire.OK && err != nil {
				t.Fatalf("%+v passed CheckForm, and would stop the servers: %v", txn, err)
			}
			if form == wire.OK && server.res.Err == wire.ErrMarshalling {
				t.Fatalf("%+v passed CheckForm but does not decode", txn)
			}
		}
		stream, done := server.tree.BeginImage().Next(nil, 1<<20)
		if restored, err := Restore(bytes.NewReader(stream), OneByOne); !done || err != nil ||
			restored.Digest() != server.tree.Digest() {
			t.Fatalf("image after %+v: %v", txn, err)
		}
	})
}

// FuzzRead sends arbitrary bytes as every kind of read and watch request.
func FuzzRead(f *testing.F) {
	f.Add(watchRecord("/n"))
	f.Add(multiBody(subOp{wire.OpGetData, watchRecord("/n")}))
	f.Add((&wire.ListPageRequest{Path: []byte("/"), Prefix: []byte("z"), Flags: wire.PageStats}).Append(nil))
	f.Add((&wire.SetWatches{Data: wire.NewStrings("/n", "/x"), Recursive: wire.NewStrings("/")}).AppendPersistent(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		server := newFixture(t)
		server.mustCreate("/n", "x", 0)
		before := server.tree.Digest()
		for op := range wire.OpCode(2010) {
			n := allocation.Bytes(func() {
				switch op.Class() {
				case wire.ClassRead:
					server.tree.Read(op, b, server.reader(), nil)
				case wire.ClassWatch:
					server.tree.WatchRequest(server.watches, 1, op, b, server, nil)
				}
			})
			if n > uint64(256*len(b)+64<<10) {
				t.Fatalf("%v allocates %d for %d bytes", op, n, len(b))
			}
		}
		server.watches.RemoveWatcher(1)
		if server.watches.Count() != 0 || server.tree.Digest() != before {
			t.Fatalf("left %d watches, digest %x, want %x", server.watches.Count(), server.tree.Digest(), before)
		}
	})
}

func sampleImage(t testing.TB) []byte {
	t.Helper()
	server := newFixture(t)
	for _, body := range [][]byte{createBody("/n", "x", 0, openACL), createBody("/n/e", "", 1, openACL)} {
		txn := server.transaction(OpCreate, body)
		server.tree.Apply(server.lastZxid, &txn, nil, nil, &server.res)
	}
	stream, _ := server.tree.BeginImage().Next(nil, 100)
	return stream
}

// FuzzRestore restores arbitrary bytes, and valid images with arbitrary damage.
func FuzzRestore(f *testing.F) {
	good := sampleImage(f)
	f.Add(good, uint16(0), byte(0))
	f.Add(good, uint16(30), byte(1))
	f.Add([]byte{recordHeader, 0xff, 0xff, 0xff, 0x03}, uint16(0), byte(0))
	f.Fuzz(func(t *testing.T, b []byte, at uint16, flip byte) {
		b = bytes.Clone(b)
		if len(b) > 0 {
			b[int(at)%len(b)] ^= flip
		}
		n := allocation.Bytes(func() {
			restored, err := Restore(bytes.NewReader(b), OneByOne)
			if err != nil && !errors.Is(err, ErrCorrupt) && !formats.IsUnknown(err) {
				t.Errorf("got %v, want ErrCorrupt, or a later version", err)
			}
			if err == nil && restored.Digest() != fullDigest(restored) {
				t.Errorf("a wrong digest is accepted")
			}
		})
		if n > uint64(64*len(b)+512<<10) {
			t.Errorf("allocates %d for %d bytes", n, len(b))
		}
	})
}

func TestRestoreRefusesEveryTruncationAndManyFlips(t *testing.T) {
	good := sampleImage(t)
	if _, err := Restore(bytes.NewReader(good), OneByOne); err != nil {
		t.Fatalf("valid image: %v", err)
	}
	for cut := range good {
		if _, err := Restore(bytes.NewReader(good[:cut]), OneByOne); !errors.Is(err, ErrCorrupt) {
			t.Errorf("truncated to %d of %d bytes: got %v", cut, len(good), err)
		}
	}
	const zxidAt = recordPrefixBytes + 1 // LastApplied is not part of the digest
	for i := range good {
		b := bytes.Clone(good)
		b[i] ^= 0x10
		if _, err := Restore(bytes.NewReader(b), OneByOne); err == nil && (i < zxidAt || i >= zxidAt+8) {
			t.Errorf("a flipped bit at %d is accepted", i)
		}
	}
}

func TestTransactionCodec(t *testing.T) {
	want := Transaction{
		Op: OpSetData, Settings: SettingX509, TimeMs: TimeMsMax, Origin: 1<<32 - 1, Request: 1<<64 - 1,
		Session:    1 << 40,
		Identities: NewIdentities([]Identity{{"ip", "1.2.3.4"}}), Body: []byte("body"),
	}
	b := AppendTransaction(nil, &want)
	for cut := range len(b) - len(want.Body) {
		var got Transaction
		if err := DecodeTransaction(b[:cut], &got); !errors.Is(err, ErrTransaction) {
			t.Errorf("truncated to %d bytes: got %v", cut, err)
		}
	}
	b[offsetVersion] = formats.NewestTransactionVersion + 1
	if err := DecodeTransaction(b, new(Transaction)); !formats.IsUnknown(err) {
		t.Errorf("a later version: got %v", err)
	}
	b[offsetVersion] = formats.TransactionVersion
	StampTransaction(b, SettingSkipACL, 12345)
	var got Transaction
	if err := DecodeTransaction(b, &got); err != nil || got.Settings != SettingSkipACL || got.TimeMs != 12345 ||
		got.Origin != want.Origin || got.Request != want.Request || got.Session != want.Session ||
		string(got.Body) != "body" {
		t.Errorf("got %+v, %v", got, err)
	}
	bad := append(AppendTransaction(nil, &Transaction{})[:offsetRest], binary.AppendUvarint(nil, 1<<33)...)
	if err := DecodeTransaction(append(bad, 0, 0, 0), &got); !errors.Is(err, ErrTransaction) {
		t.Errorf("a server number of 33 bits: got %v", err)
	}
}

// FuzzMirror sends arbitrary entries in each step of copying a ZooKeeper's tree. The image of the copy must restore.
func FuzzMirror(f *testing.F) {
	f.Add([]byte{0, 0, 0, 1, '/'})
	txn := append(make([]byte, 31), 2, 0, 0, 0, 2, '/', 'a')
	f.Add(wire.AppendBuffer(nil, txn))
	f.Fuzz(func(t *testing.T, entries []byte) {
		server := newFixture(t)
		server.mustMirror(wire.MirrorRequest{Step: wire.MirrorBegin})
		used := allocation.Bytes(func() {
			server.mirror(wire.MirrorRequest{Step: wire.MirrorSessions, Entries: entries})
			server.mirror(wire.MirrorRequest{Step: wire.MirrorNodes, Entries: entries})
			server.mustMirror(wire.MirrorRequest{Step: wire.MirrorFollow})
			server.mirror(wire.MirrorRequest{Step: wire.MirrorTransactions, Entries: entries})
		})
		if used > uint64(256*len(entries)+1<<20) {
			t.Errorf("%d bytes of entries allocate %d", len(entries), used)
		}
		stream, _ := server.tree.BeginImage().Next(nil, 1<<30)
		if restore(t, stream).Digest() != server.tree.Digest() {
			t.Error("the restored tree differs")
		}
	})
}
