package zkfiles

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// CopyTail writes a log with all transactions that follow the given zxid. It returns ErrMissing if no log in the
// directory contains the transaction with exactly that zxid.
func (d *Directory) CopyTail(to io.Writer, after int64) error {
	w, last := bufio.NewWriter(to), int64(0)
	_, _ = w.Write(appendLogHeader(nil)) // Flush returns the error
	for _, f := range d.logsFrom(after) {
		_, err := d.readLog(f.path, func(l *logReader, zxid int64, _ []byte) error {
			if zxid == after {
				last = max(last, after)
			} else if last != 0 && zxid > last {
				last = zxid
				_, _ = w.Write(appendEntry(nil, l.entry))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if last == 0 {
		return fmt.Errorf("%w: no log has 0x%x", ErrMissing, after)
	}
	return w.Flush()
}

// HasLogMagic reports whether a file with this beginning is a log.
func HasLogMagic(begin []byte) bool { return bytes.HasPrefix(begin, wire.AppendInt(nil, magicLog)) }

// ReadTail reads what CopyTail has written. Each entry has the bytes that the leader has sent.
func ReadTail(from io.Reader, each func(zxid int64, entry []byte)) error {
	l := logReader{r: bufio.NewReader(from)}
	return l.forEachTransaction(func(zxid int64, _ []byte) error {
		each(zxid, slices.Clone(l.entry))
		return nil
	})
}
