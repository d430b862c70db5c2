package zkfiles

import (
	"bytes"
	"errors"
	"hash/adler32"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// TestSnapshotWithoutDigest: with digest.enabled=false, ZooKeeper 3.9 writes the last zxid right after the tree.
func TestSnapshotWithoutDigest(t *testing.T) {
	var b bytes.Buffer
	w := checksumWriter{&b, adler32.New()}
	err := w.writeTree(func(to io.Writer) error {
		_, err := to.Write(zookeeper.AppendEnd(make([]byte, 8)))
		return err
	})
	require.NoError(t, errors.Join(err, w.writeWithChecksum(wire.AppendLong(nil, 7))))
	if zxid, err := ReadSnapshot(&b, Discard{}); zxid != 7 || err != nil {
		t.Errorf("got %d, %v", zxid, err)
	}
}
