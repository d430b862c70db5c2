package tree

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// recordWithID returns the record of an operation whose ACL has this ID in two entries of the scheme auth. Its data looks like one.
func recordWithID(row *operation, id string) []byte {
	list := wire.NewACLs(
		wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: schemeAuth, ID: id}},
		wire.ACL{Perms: wire.PermRead, ID: wire.ID{Scheme: schemeDigest, ID: "bob:hash"}},
		wire.ACL{Perms: wire.PermWrite, ID: wire.ID{Scheme: schemeAuth, ID: id}},
	)
	record := wire.AppendString(nil, "/a")
	if row.record != recordSetACL {
		record = wire.AppendString(record, "\x00\x00\x00\x04auth\x00\x00\x00\x04kept")
	}
	record = wire.AppendInt(list.Append(record), 0) // the flags or the version
	if row.record == recordCreateTTL {
		record = wire.AppendLong(record, 1000)
	}
	return record
}

func TestAuthIDsAreErasedInEveryOperation(t *testing.T) {
	withoutACL := (&wire.SetDataRequest{Path: []byte("/a"), Data: []byte("\x04auth")}).Append(wire.AppendMultiOp(nil, wire.OpSetData))
	multis := map[string][]byte{"app:secret": withoutACL, "": withoutACL}
	for i := range operations {
		row := &operations[i]
		var s Step
		r := wire.NewReader(recordWithID(row, "app:secret"))
		s.decode(&r, row.code)
		require.Equal(t, s.ACL.Len() > 0, row.record.hasACL(), row.code)
		if !row.record.hasACL() {
			continue
		}
		sent := recordWithID(row, "app:secret")
		require.Equal(t, recordWithID(row, ""), EraseAuthIDs(row.code, sent), row.code)
		require.Equal(t, recordWithID(row, "app:secret"), sent, "the request has changed")
		if row.usage == alone {
			continue
		}
		for id, multi := range multis {
			multis[id] = slices.Concat(wire.AppendMultiOp(slices.Clip(multi), row.code), recordWithID(row, id), withoutACL)
		}
	}
	require.Equal(t, wire.AppendMultiEnd(multis[""]), EraseAuthIDs(wire.OpMulti, wire.AppendMultiEnd(multis["app:secret"])))
}

func TestErasingKeepsANullACL(t *testing.T) {
	create := wire.CreateRequest{Path: []byte("/\x04auth")}
	multi := wire.AppendMultiEnd(create.Append(wire.AppendMultiOp(nil, wire.OpCreate)))
	require.Equal(t, multi, EraseAuthIDs(wire.OpMulti, multi))
}

// kazoo sends an empty ID as null. A sidecar recognizes the receipt of a write by the bytes that its client has sent.
func TestErasingKeepsANullID(t *testing.T) {
	entry := wire.ACLEntry{Perms: wire.PermAll, Scheme: []byte(schemeAuth)}
	list := entry.Append(wire.AppendInt(nil, 1))
	setACL := slices.Concat(wire.AppendString(nil, "/a"), list, wire.AppendInt(nil, -1))
	require.Equal(t, setACL, EraseAuthIDs(wire.OpSetACL, setACL))
}

// A sidecar erases requests that no server has checked.
func TestErasingSurvivesMalformedRequests(t *testing.T) {
	for i := range operations {
		row := &operations[i]
		record := recordWithID(row, "app:secret")
		multi := wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, row.code), record...))
		for op, body := range map[wire.OpCode][]byte{row.code: record, wire.OpMulti: multi, -77: record, 1 << 20: record} {
			for at := range body {
				damaged := slices.Clone(body)
				damaged[at] ^= 0xff
				require.NotPanics(t, func() { EraseAuthIDs(op, body[:at]) })
				require.NotPanics(t, func() { EraseAuthIDs(op, damaged) })
			}
		}
	}
}
