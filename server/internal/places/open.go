package places

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/stamps"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// Open carries out what Find decides. The server holds the lock while it runs; it is nil if the log is in the data directory.
func Open(s Settings) (found Found, lock io.Closer, err error) {
	if !isNew(s.Data) {
		// A server that still runs here could add a record after Find has compared the logs.
		own, err := vfs.OS{}.Lock(filepath.Join(s.Data, "lock"))
		if err != nil {
			return found, nil, fmt.Errorf("data directory: %w", err)
		}
		defer own.Close() //nolint:errcheck // the node locks it again
	}
	if found, err = Find(s); err != nil {
		return found, nil, err
	}
	if lock, err = found.lockLog(); err != nil {
		return found, nil, fmt.Errorf("the log in %s cannot be used: %w", found.Target, err)
	}
	if found.Relink {
		err = relink(s.Data, found.Target)
	}
	if err == nil {
		err = writeStamps(s.Data)
	}
	if err != nil && lock != nil {
		return found, nil, errors.Join(err, lock.Close())
	}
	return found, lock, err
}

func (f Found) lockLog() (io.Closer, error) {
	if f.Target == "" {
		return nil, nil
	}
	if f.Relink {
		if err := os.MkdirAll(f.Target, 0o750); err != nil {
			return nil, fmt.Errorf("dataLogDir: %w", err)
		}
	}
	return vfs.OS{}.Lock(f.LockFile)
}

// relink replaces the link durably: if the old one returned after a power cut, it would lead to an outdated log.
func relink(data, target string) error {
	link := filepath.Join(data, "log")
	if target == "" {
		return os.Remove(link)
	}
	if err := os.MkdirAll(data, 0o750); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	for dir := target; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		_ = vfs.OS{}.SyncDir(filepath.Dir(dir)) // a parent that cannot be read or synced has existed before
	}
	temporary := link + ".new-link"
	_ = os.Remove(temporary) // a crash may have left it
	if err := os.Symlink(target, temporary); err != nil {
		return fmt.Errorf("dataLogDir: %w", err)
	}
	if err := os.Rename(temporary, link); err != nil {
		return fmt.Errorf("dataLogDir: %w", err)
	}
	return vfs.OS{}.SyncDir(data)
}

// writeStamps records this start. A directory that has never had a link needs no stamps.
func writeStamps(data string) error {
	log, snap := filepath.Join(data, "log"), filepath.Join(data, "snap")
	own, ofLog := stamps.Read(data), stamps.Read(log)
	if own.Start == 0 && linkTarget(log) == "" && linkTarget(snap) == "" {
		return nil
	}
	if isNew(data) && holdsLog(log) {
		return nil // the log is not known to be this directory's
	}
	if !isNew(data) && !holdsLog(log) {
		return nil // the node refuses this start, which must not make the real log look outdated
	}
	next := stamps.Stamp{
		Directory: resolved(data),
		Former:    ofLog.Former,
		Series:    cmp.Or(own.Series, ofLog.Series, rand.Text()),
		Start:     max(own.Start, ofLog.Start) + 1,
	}
	if ofLog.Directory != next.Directory {
		next.Former = ofLog.Directory
	}
	for _, dir := range []string{log, snap, data} { // the data directory comes last, or a crash would make its log look outdated
		if !exists(dir) || dir == snap && linkTarget(snap) == "" {
			continue
		}
		err := writeStamp(dir, next)
		if vfs.LacksSpace(err) {
			return nil // a server must start on a full disk
		}
		if err != nil {
			return fmt.Errorf("data directory: %w", err)
		}
	}
	return nil
}
