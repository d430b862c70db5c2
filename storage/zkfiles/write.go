package zkfiles

import (
	"bufio"
	"fmt"
	"hash"
	"hash/adler32"
	"io"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// CreateDataDir creates a data directory for ZooKeeper. All servers of an ensemble can start with copies of it, and take their
// epoch from the snapshot. The directory has no file currentEpoch, because that file would make a standalone server's
// files look like those of an ensemble member.
func CreateDataDir(dir string, contents *zookeeper.Contents) error {
	folder := filepath.Join(dir, "version-2")
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	if entries, err := os.ReadDir(folder); err != nil || len(entries) > 0 {
		return fmt.Errorf("%s is not empty: %w", folder, os.ErrExist)
	}
	f, err := os.Create(filepath.Join(folder, fmt.Sprintf("snapshot.%x", contents.Zxid)))
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	if err := WriteSnapshot(f, contents); err != nil {
		return err
	}
	return f.Sync()
}

// digestVersion is the version of ZooKeeper's tree digest.
const digestVersion = 2

// WriteSnapshot writes a snapshot file of ZooKeeper.
func WriteSnapshot(f io.Writer, c *zookeeper.Contents) error {
	return WriteSnapshotOf(f, c.Zxid, func(to io.Writer) (uint64, error) { return zookeeper.WriteTree(to, c) })
}

// WriteSnapshotOf is WriteSnapshot with a function that writes the tree and returns ZooKeeper's digest of it.
func WriteSnapshotOf(f io.Writer, last int64, tree func(io.Writer) (digest uint64, err error)) error {
	var digest uint64
	w := checksumWriter{f, adler32.New()}
	err := w.writeTree(func(to io.Writer) (err error) {
		digest, err = tree(to)
		return err
	})
	for _, part := range [][]byte{
		wire.AppendLong(wire.AppendInt(wire.AppendLong(nil, last), digestVersion), int64(digest)),
		wire.AppendLong(nil, last)} {
		if err == nil {
			err = w.writeWithChecksum(part)
		}
	}
	return err
}

// WriteLegacySnapshot writes a snapshot file, as ZooKeeper did before 3.6. The given function must write the tree in the format
// in which a leader sends it.
func WriteLegacySnapshot(f io.Writer, tree func(io.Writer) error) error {
	b := bufio.NewWriterSize(f, 1<<18)
	if err := (&checksumWriter{b, adler32.New()}).writeTree(tree); err != nil {
		return err
	}
	return b.Flush()
}

// checksumWriter writes a snapshot file, whose parts end with a checksum of everything before them.
type checksumWriter struct {
	f   io.Writer
	sum hash.Hash32
}

// Write implements io.Writer.
func (s *checksumWriter) Write(p []byte) (int, error) {
	_, _ = s.sum.Write(p)
	return s.f.Write(p)
}

func (s *checksumWriter) writeTree(write func(io.Writer) error) error {
	_, err := s.Write(wire.AppendLong(wire.AppendInt(wire.AppendInt(nil, magicSnapshot), fileVersion), -1))
	if err == nil {
		err = write(s)
	}
	if err != nil {
		return err
	}
	return s.writeWithChecksum(nil)
}

// writeWithChecksum writes a part, followed by the checksum of everything so far and a slash.
func (s *checksumWriter) writeWithChecksum(part []byte) error {
	_, err := s.Write(part)
	if err == nil {
		_, err = s.Write(wire.AppendString(wire.AppendLong(nil, int64(s.sum.Sum32())), "/"))
	}
	return err
}
