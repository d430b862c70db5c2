package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/klauspost/compress/s2"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// part is an object in a store that has a range of transactions. Its name gives that range, so that a reader notices a
// missing object:
//
//	part.<the transaction before the first>-<the last one>
//
// Each zxid has 16 hexadecimal digits. The content is partMagic, followed by the records, compressed with S2. No part
// is ever written twice with different content. Two parts may overlap.
type part struct{ after, last zxid.Zxid }

const (
	partPrefix = "part."
	partMagic  = "ZKPRPART1\n"
	// partBytes is the most bytes of records in a part before compression, unless a single record is longer.
	partBytes = 4 << 20
	// partBytesMax limits what a reader decompresses.
	partBytesMax = partBytes + record.HeaderSize + record.BodyMax
)

func (p part) String() string {
	return vfs.NumberedName(partPrefix, uint64(p.after)) + vfs.NumberedName("-", uint64(p.last))
}

func parsePart(name string) (p part, ok bool) {
	after, last, _ := strings.Cut(strings.TrimPrefix(name, partPrefix), "-")
	a, okAfter := vfs.ParseNumberedName("", after)
	l, okLast := vfs.ParseNumberedName("", last)
	p = part{zxid.Zxid(a), zxid.Zxid(l)}
	return p, okAfter && okLast && p.String() == name
}

func packPart(records []byte) []byte { return append([]byte(partMagic), s2.Encode(nil, records)...) }

// unpackPart returns the records of a part.
func unpackPart(p part, content []byte) ([]record.Record, error) {
	packed, ok := bytes.CutPrefix(content, []byte(partMagic))
	if !ok {
		return nil, errors.New("not a part of a backup that this version can read")
	}
	if n, err := s2.DecodedLen(packed); err != nil || n > partBytesMax {
		return nil, errors.Join(fmt.Errorf("%d bytes of records, at most %d", n, partBytesMax), err)
	}
	raw, err := s2.Decode(nil, packed)
	if err != nil {
		return nil, err
	}
	records, err := record.DecodeAll(raw, nil)
	if err == nil && (len(records) == 0 || records[len(records)-1].Zxid != p.last) {
		err = fmt.Errorf("it does not end with %s", p.last)
	}
	return records, err
}

// Records calls fn in order for every committed record in the log of a continuous backup, or of a server's data
// directory. It returns the zxid before the first one.
func Records(dir string, fn func(record.Record) error) (base zxid.Zxid, err error) {
	return source{dir: dir, committed: true}.records(fn)
}

// source is a backup or a data directory on this machine.
type source struct {
	dir string
	// committed, if set, leaves out the records at the end of a server's log that are not marked as committed yet.
	committed bool
}

func (s source) records(fn func(record.Record) error) (base zxid.Zxid, err error) {
	dir := filepath.Join(s.dir, logDir)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	var parts []part
	for _, e := range entries {
		if p, ok := parsePart(e.Name()); ok {
			parts = append(parts, p)
		}
	}
	if len(parts) > 0 {
		return parts[0].after, eachOfParts(dir, parts, fn)
	}
	inspect := wal.ForEachRecord
	if s.committed {
		inspect = wal.ForEachCommittedRecord
	}
	base, _, err = inspect(vfs.OS{}, dir, fn)
	return base, err
}

// eachRecord is like the method 'records', but accepts a backup without a log.
func (s source) eachRecord(fn func(record.Record) error) (base zxid.Zxid, err error) {
	base, err = s.records(fn)
	if !errors.Is(err, wal.ErrMissing) && !errors.Is(err, fs.ErrNotExist) {
		return base, err
	}
	if _, statErr := os.Stat(filepath.Join(s.dir, "identity")); statErr != nil {
		return base, nil //nolint:nilerr // this is a backup, because only data directories have that file
	}
	return base, fmt.Errorf("the server's log is missing, and with it all writes since the last snapshot; put it at %s, "+
		"or copy only %s into an empty directory to do without: %w", filepath.Join(s.dir, logDir), filepath.Join(s.dir, snapshotDir), err)
}

// eachOfParts reads parts, which are sorted by their names.
func eachOfParts(dir string, parts []part, fn func(record.Record) error) error {
	last := parts[0].after
	for _, p := range slices.Compact(parts) {
		if p.last <= last {
			continue
		}
		if p.after > last {
			return errMissingTransactions(last, p.after+1)
		}
		content, err := os.ReadFile(filepath.Join(dir, p.String()))
		if err != nil {
			return err
		}
		records, err := unpackPart(p, content)
		if err != nil {
			return fmt.Errorf("%s: %w", filepath.Join(dir, p.String()), err)
		}
		for _, r := range records {
			if r.Zxid <= last {
				continue
			}
			if err := fn(r); err != nil {
				return err
			}
			last = r.Zxid
		}
	}
	return nil
}
