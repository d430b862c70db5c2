package tree

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestReplyLengthAgreesWithRead(t *testing.T) {
	f := newFixture(t)
	f.mustCreate("/a", strings.Repeat("x", 50_000), 0)
	for i := range 200 {
		f.mustCreate(fmt.Sprintf("/a/%060d", i), strings.Repeat("y", i), 1)
	}
	for _, path := range []string{"/a", "/missing", wire.PathExtensions} {
		read := watchRecord(path)
		withData := slices.Concat(read, []byte{byte(wire.ListAll), 1, 1})
		for op, body := range map[wire.OpCode][]byte{
			wire.OpGetData:      read,
			wire.OpExists:       read,
			wire.OpGetChildren:  read,
			wire.OpGetChildren2: read,
			wire.OpGetACL:       pathRecord(path),
			wire.OpFilteredList: slices.Concat(read, []byte{byte(wire.ListEphemeral)}),
			wire.OpListWithData: withData,
			wire.OpMultiRead:    multiBody(subOp{wire.OpListWithData, withData}, subOp{wire.OpGetData, read}),
		} {
			reply, _ := f.tree.Read(op, body, f.reader(), nil)
			require.InDelta(t, len(reply), f.tree.ReplyLength(op, body, f.reader(), 1<<20), wire.StatBytes, "%v %s", op, path)
			for cut := range body {
				require.NotPanics(t, func() { f.tree.ReplyLength(op, body[:cut], f.reader(), 1<<20) })
			}
		}
	}

	many, who := multiBody(slices.Repeat([]subOp{{wire.OpGetData, watchRecord("/a")}}, 100)...), f.reader()
	require.InDelta(t, 150_000, f.tree.ReplyLength(wire.OpMultiRead, many, who, 120_000), 1000, "it stops at the limit")
	require.Zero(t, testing.AllocsPerRun(10, func() { f.tree.ReplyLength(wire.OpMultiRead, many, who, 1<<20) }))
}
