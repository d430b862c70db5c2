package replycache

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestTheSecondReaderSharesAReplyUntilItsZnodeChanges(t *testing.T) {
	c := New(0)
	read := &ReadKey{Op: wire.OpGetData, Path: "/a"}
	c.StoreOnSecondRead(read, []byte("body"))
	require.Nil(t, c.Find(read))
	c.StoreOnSecondRead(read, []byte("body"))
	require.Equal(t, "body", string(c.Find(read).Body))
	c.EvictUnused()
	require.NotNil(t, c.Find(read))
	c.EvictUnused()
	require.Nil(t, c.Find(&ReadKey{Op: wire.OpGetChildren, Path: "/a"}))
	read.Stat[0]++
	require.Nil(t, c.Find(read))
	c.EvictUnused()
	require.Zero(t, c.Len())
}

func TestASecondPassOverManyZnodesStaysWithinTheLimit(t *testing.T) {
	const limit, size = 1 << 20, 100 << 10
	c := New(16 * limit)
	var reads []*ReadKey
	for i := range 100 {
		reads = append(reads, &ReadKey{Op: wire.OpGetData, Path: fmt.Sprint("/", i)})
	}
	for _, read := range slices.Repeat(reads, 2) {
		c.StoreOnSecondRead(read, make([]byte, size))
	}
	kept := 0
	for _, generation := range []map[key]*Reply{c.newer, c.older} {
		for _, reply := range generation {
			kept += len(reply.Body)
		}
	}
	require.Positive(t, kept)
	require.LessOrEqual(t, kept, 2*(limit+size))
}
