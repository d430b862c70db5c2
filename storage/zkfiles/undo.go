package zkfiles

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
)

// UndonePrefix begins the names of files that HideFilesAfter has hidden from ZooKeeper.
const UndonePrefix = "undone-"

// HideFilesAfter hides all files that may contain transactions after the given zxid, because the ensemble has discarded those
// transactions. A hidden log may also have earlier transactions, so the caller must make sure that there is a snapshot
// of exactly that zxid. After a crash, HideFilesAfter can be repeated.
func (d *Directory) HideFilesAfter(last int64) error {
	var later []file
	for _, s := range d.snapshots {
		if s.zxid > last {
			later = append(later, s)
		}
	}
	for i, l := range slices.Backward(d.logs) {
		if l.zxid > last || i == len(d.logs)-1 || d.logs[i+1].zxid > last+1 {
			later = append(later, l)
		}
	}
	var err error
	for _, f := range later {
		dir, name := filepath.Split(f.path)
		err = errors.Join(err, d.fs.Rename(f.path, dir+UndonePrefix+name), d.fs.SyncDir(dir))
	}
	return err
}

// Truncate removes all transactions after the given zxid, because a new leader does not have them. It also removes the
// snapshots that can contain them. It changes nothing and returns ErrMissing if that zxid is in no log, or if the
// remaining files could not rebuild the tree. After a crash, Truncate can be repeated.
func (d *Directory) Truncate(last int64) error {
	isLater := func(f file) bool { return f.zxid > last }
	older := slices.DeleteFunc(slices.Clone(d.snapshots), isLater)
	begin := slices.IndexFunc(d.logs, isLater) // the index of the first log that has only later transactions
	if begin < 0 {
		begin = len(d.logs)
	}
	if begin == 0 || len(older) == 0 && !beginsWithFirstTransaction(d.logs[0]) {
		return fmt.Errorf("%w: nothing is older than 0x%x", ErrMissing, last)
	}
	log, end := d.logs[begin-1].path, int64(0)
	_, err := d.readLog(log, func(l *logReader, zxid int64, _ []byte) error {
		if zxid == last {
			end = l.at + entryHeaderBytes + int64(len(l.entry)) + 1
		}
		return nil
	})
	if err == nil && end == 0 {
		err = fmt.Errorf("%w: %s does not have 0x%x", ErrMissing, log, last)
	}
	if err != nil {
		return err
	}
	logs := slices.Clone(d.logs[begin:])
	slices.Reverse(logs) // remove the newest log first, so that a crash leaves no gap
	if _, err := d.remove(append(d.snapshots[:len(d.snapshots)-len(older)], logs...)); err != nil {
		return err
	}
	f, err := d.fs.OpenWrite(log)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(end), f.Sync(), f.Close())
}
