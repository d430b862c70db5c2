package zkfiles

import (
	"bytes"
	"errors"
	"io"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// WriteMissingHeaders writes the header of each log that a crash has left without one. Such a log has no transaction, but
// ZooKeeper does not start if it has to read it and a later log follows. The logs are not removed, because even an
// empty one shows that no transactions are missing before it. After a crash, WriteMissingHeaders can be repeated.
func (d *Directory) WriteMissingHeaders() error {
	var failures error
	for _, log := range d.logs {
		failures = errors.Join(failures, d.completeHeader(log.path))
	}
	return failures
}

func (d *Directory) completeHeader(path string) error {
	if lacks, err := d.lacksHeader(path); !lacks {
		return err
	}
	f, err := d.fs.OpenWrite(path)
	if err != nil {
		return err
	}
	return errors.Join(writeHeader(f), f.Close())
}

// writeHeader durably writes the header of a log.
func writeHeader(f vfs.File) error {
	_, err := f.WriteAt(appendLogHeader(nil), 0)
	return errors.Join(err, f.Sync())
}

// lacksHeader reports whether a log has only the beginning of a header, or only zeros.
func (d *Directory) lacksHeader(path string) (lacks bool, err error) {
	err = d.withFile(path, func(f io.ReaderAt) error {
		var header [headerBytes]byte
		n, err := f.ReadAt(header[:], 0)
		switch {
		case n < headerBytes && errors.Is(err, io.EOF):
			lacks = bytes.HasPrefix(appendLogHeader(nil), header[:n]) || allZero(header[:n])
			return nil
		case n < headerBytes:
			return err
		case !allZero(header[:]):
			return nil
		}
		err = (&logReader{r: readerFrom(f, headerBytes)}).expectZeros(nil)
		if errors.Is(err, ErrDamaged) { // readLog reports that
			return nil
		}
		lacks = err == nil
		return err
	})
	return lacks, err
}
