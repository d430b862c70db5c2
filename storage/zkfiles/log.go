package zkfiles

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/adler32"
	"io"

	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

const (
	entryHeaderBytes = 8 + 4 // checksum and length
	entryEnd         = 'B'
	entryBytesMax    = 1 << 30
)

// readLog calls the given function for every transaction of a log. If a crash cut off the last transaction, the result
// 'torn' describes it.
func (d *Directory) readLog(path string, each func(l *logReader, zxid int64, entry []byte) error) (torn string, err error) {
	err = d.withFile(path, func(f io.ReaderAt) error {
		l := &logReader{file: f, r: readerFrom(f, 0)}
		err := l.forEachTransaction(func(zxid int64, entry []byte) error { return each(l, zxid, entry) })
		if errors.As(err, new(*tornError)) {
			torn = fmt.Sprintf("%s: the last transaction, at byte %d, which a crash cut off", path, l.at)
		} else if err != nil {
			return errorAtOffset(path, l.at, err)
		}
		return nil
	})
	return torn, err
}

type logReader struct {
	file  io.ReaderAt // what r reads; nil for a stream
	r     *bufio.Reader
	at    int64 // position of the current entry
	entry []byte
}

// tornError is returned for an entry that was not completely written.
type tornError struct{}

func (*tornError) Error() string { return "the log ends inside a transaction" }

func (l *logReader) forEachTransaction(each func(zxid int64, entry []byte) error) error {
	var header [headerBytes]byte
	whole, err := l.readHeader(header[:])
	if !whole {
		return err // without an error, the log was created, but never written to
	}
	if allZero(header[:]) {
		if err = l.expectZeros(nil); errors.Is(err, ErrDamaged) {
			return fmt.Errorf("%w: the header has only zeros, but data follows", ErrDamaged)
		}
		return err
	}
	if err := checkHeader(header[:], magicLog); err != nil {
		return err
	}
	for l.at = headerBytes; ; {
		more, err := l.nextWithRetries()
		if err != nil || !more {
			return err
		}
		var txn zookeeper.Transaction
		if !txn.Decode(l.entry) {
			return fmt.Errorf("%w: unknown type or format of a transaction", ErrDamaged)
		}
		if err := each(txn.Zxid, zookeeper.Outcome(l.entry)); err != nil {
			return err
		}
		l.at = l.afterEntry()
	}
}

// afterEntry returns the position after the current entry.
func (l *logReader) afterEntry() int64 { return l.at + entryHeaderBytes + int64(len(l.entry)) + 1 }

// readHeader fills the header of the log or of an entry. If the log ends before that, it returns false, with a
// tornError unless only zeros were left. A failed read is no end of the log, because transactions may follow.
func (l *logReader) readHeader(header []byte) (whole bool, err error) {
	n, err := io.ReadFull(l.r, header)
	switch {
	case err == nil:
		return true, nil
	case !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
		return false, err
	case allZero(header[:n]):
		return false, nil
	}
	return false, &tornError{}
}

// nextWithRetries reads an entry again if it seems damaged. If ZooKeeper is still running, the read buffer may hold the
// zeros that were there before ZooKeeper wrote this entry and later ones.
func (l *logReader) nextWithRetries() (more bool, err error) {
	const attemptsMax = 3 // the entry may be missing at attempt 1, and incomplete at attempt 2
	for attempt := 1; ; attempt++ {
		more, err = l.next()
		if !errors.Is(err, ErrDamaged) || l.file == nil || attempt == attemptsMax {
			return more, err
		}
		l.r = readerFrom(l.file, l.at)
	}
}

// next reads an entry. After the last one, the file is filled with zeros.
func (l *logReader) next() (more bool, err error) {
	var header [entryHeaderBytes]byte
	if whole, err := l.readHeader(header[:]); !whole {
		return false, err
	}
	sum, size := binary.BigEndian.Uint64(header[:]), binary.BigEndian.Uint32(header[8:])
	if size == 0 && sum == 0 {
		return false, l.expectZeros(nil)
	}
	if size > entryBytesMax {
		return false, l.expectZeros(header[8:])
	}
	body := bytes.NewBuffer(l.entry[:0])
	n, err := io.CopyN(body, l.r, int64(size)+1)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	b := body.Bytes()
	l.entry = b
	if n == int64(size)+1 {
		l.entry = b[:size]
		if uint64(adler32.Checksum(l.entry)) == sum {
			return true, nil
		}
	}
	return false, l.classifyDamage(sum, b)
}

// classifyDamage returns a tornError if a crash cut off the entry, and ErrDamaged if the entry was damaged later. In
// the first case the end of the entry is missing, and only zeros follow.
func (l *logReader) classifyDamage(sum uint64, b []byte) error {
	if len(b) == 0 || b[len(b)-1] == 0 {
		if err := l.expectZeros(nil); err != nil {
			return err
		}
		if !beginsWithCompleteEntry(sum, b) {
			return &tornError{}
		}
	}
	return fmt.Errorf("%w: wrong checksum of a transaction", ErrDamaged)
}

// beginsWithCompleteEntry reports whether b begins with a complete entry that has the given checksum. In that case only the
// entry's length field is damaged, and the server may have acknowledged the entry.
func beginsWithCompleteEntry(sum uint64, b []byte) bool {
	h := adler32.New()
	for i, v := range b {
		if v == entryEnd && uint64(h.Sum32()) == sum {
			return true
		}
		_, _ = h.Write(b[i : i+1])
	}
	return false
}

// expectZeros reads the rest of the file, and returns an error if it contains anything but zeros.
func (l *logReader) expectZeros(first []byte) error {
	buf := make([]byte, 1<<16)
	for b := first; ; {
		if !allZero(b) {
			return fmt.Errorf("%w: unexpected data after the end of the log", ErrDamaged)
		}
		n, err := l.r.Read(buf)
		b = buf[:n]
		if n == 0 && errors.Is(err, io.EOF) {
			return nil
		} else if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
}

// allZero reports whether b has only zeros. It must be fast, because ZooKeeper pads its logs with zeros up to a
// multiple of 64 MB.
func allZero(b []byte) bool { return len(b) == 0 || b[0] == 0 && bytes.Equal(b[1:], b[:len(b)-1]) }
