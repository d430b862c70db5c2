package wal

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// readOnly opens all files read-only.
type readOnly struct{ vfs.FS }

func (f readOnly) OpenWrite(name string) (vfs.File, error) { return f.Open(name) }

// inspectTries is how often ForEachCommittedRecord reads a log that a server is changing.
const inspectTries = 10

// errChanged says that a running server changed the log during a read. It does not wrap fs.ErrNotExist, which callers
// would take to mean that the directory has no log.
var errChanged = errors.New("the log changed while it was read; try again")

// ForEachCommittedRecord reads a log without changing it, even while a server is writing to it. It calls fn in order for
// every record that the log marks as committed. It returns the log's base and the last committed record.
func ForEachCommittedRecord(fsys vfs.FS, dir string, fn func(record.Record) error) (base, committed zxid.Zxid, err error) {
	return (&inspection{fs: readOnly{fsys}, dir: dir, fn: fn}).run()
}

// ForEachRecord is like ForEachCommittedRecord, but also passes the records that the log does not mark as committed yet. The mark is
// written after its records, so clients may already have been told that unmarked records are committed. It returns the
// last record.
func ForEachRecord(fsys vfs.FS, dir string, fn func(record.Record) error) (base, last zxid.Zxid, err error) {
	return (&inspection{fs: readOnly{fsys}, dir: dir, fn: fn, all: true}).run()
}

func (i *inspection) run() (base, committed zxid.Zxid, err error) {
	err = readUntilStable(func() (bool, error) {
		err := i.read()
		return i.fnFailed, err
	})
	return i.base, i.committed, err
}

// readUntilStable repeats a read as long as its error may have been caused by a server that is writing to the log. It
// stops at once if the given function reports its result as final.
func readUntilStable(read func() (final bool, err error)) error {
	var last CorruptError
	for range inspectTries {
		final, err := read()
		gone := errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrMissing)
		damage, damaged := errors.AsType[*CorruptError](err)
		switch {
		case final:
			return err
		case gone:
			last = CorruptError{}
		case !damaged:
			return err
		case damage.File == last.File && damage.Offset == last.Offset && damage.After == last.After:
			// The error is at the same place as before, so the damage is real. A frame that is being written, or a
			// segment that is being reused, would have changed in the meantime.
			return err
		default:
			last = *damage
		}
	}
	return errChanged
}

// openReadOnly is Open with Options.ReadOnly.
func openReadOnly(fsys vfs.FS, o Options) (l *Log, rec Recovered, err error) {
	err = readUntilStable(func() (final bool, err error) {
		l, rec, err = scanReadOnly(readOnly{fsys}, o)
		return false, err
	})
	return l, rec, err
}

// inspection is the state of ForEachCommittedRecord between its tries.
type inspection struct {
	fs              vfs.FS
	dir             string
	fn              func(record.Record) error
	all             bool // every record counts as committed
	started         bool
	fnFailed        bool // fn has returned an error
	base, committed zxid.Zxid
	after           zxid.Zxid // the last record that fn got
}

// read passes the committed records to fn, except those that an earlier try has already passed.
func (i *inspection) read() error {
	l, _, err := scanReadOnly(i.fs, Options{Dir: i.dir}.withDefaults())
	if err != nil {
		return err
	}
	defer func() { _ = l.closeWithError(nil) }()
	base := l.segs[0].base
	if !i.started {
		i.started, i.base, i.after = true, base, base
	}
	if base > i.after {
		return errChanged
	}
	i.committed = min(l.committed, l.last)
	if i.all {
		i.committed = l.last
	}
	done := errors.New("done")
	err = l.ForEach(i.after, func(recs []record.Record) error {
		for _, r := range recs {
			if r.Zxid > i.committed {
				return done
			}
			if err := i.fn(r); err != nil {
				i.fnFailed = true
				return err
			}
			i.after = r.Zxid
		}
		return nil
	})
	if errors.Is(err, done) {
		err = nil
	}
	return err
}

func scanReadOnly(fsys vfs.FS, o Options) (*Log, Recovered, error) {
	l := &Log{fs: fsys, o: o}
	names, err := fsys.List(o.Dir)
	if err != nil {
		return nil, Recovered{}, fmt.Errorf("%w: %w", ErrMissing, err)
	}
	_, err = l.readSegmentHeaders(names)
	if err == nil && len(l.segs) == 0 {
		err = fmt.Errorf("%w: %s has no segment", ErrMissing, o.Dir)
	}
	for i := 0; err == nil && i < len(l.segs); i++ {
		err = l.acquire(l.segs[i]) // keep the file open, because the running server may remove it
	}
	scan := scanner{clean: o.Clean}
	if err == nil {
		err = scan.scanAll(l)
	}
	if err != nil {
		return nil, Recovered{}, l.closeWithError(err)
	}
	l.last, l.chain, l.spans, l.committed = scan.last, scan.chain, scan.spans, scan.committed
	return l, Recovered{Last: l.last, Torn: scan.torn}, nil
}
