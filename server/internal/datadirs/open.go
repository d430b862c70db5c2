package datadirs

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// LockAndLinkLog carries out what LocateLog decides. The server must hold the returned lock while it runs. The lock is nil if the log
// is in the data directory.
func LockAndLinkLog(s Settings) (found LogLocation, lock io.Closer, err error) {
	if !lacksIdentityFile(s.Data) {
		// Lock the data directory, because a server that still runs in it could add a record after LocateLog has compared
		// the logs.
		own, err := vfs.OS{}.Lock(filepath.Join(s.Data, "lock"))
		if err != nil {
			return found, nil, fmt.Errorf("data directory: %w", err)
		}
		defer own.Close() //nolint:errcheck // the node locks it again
	}
	moved, moveErr := moveEphemeralLogIntoDataDir(s)
	if found, err = LocateLog(s); err != nil {
		return found, nil, errors.Join(moveErr, err)
	}
	found.Warnings = append(found.Warnings, describeMove(s, moved, moveErr)...)
	if lock, err = found.lockLog(); err != nil {
		return found, nil, fmt.Errorf("the log in %s cannot be used: %w", found.Target, err)
	}
	// Stamp before linking. In the other order, a crash could leave a link to a log whose stamp makes it look outdated.
	err = writeOwnerStamps(s.Data, cmp.Or(found.Target, filepath.Join(s.Data, "log")), 0)
	if err == nil && found.Relink {
		err = relink(s.Data, found.Target)
	}
	if err != nil && lock != nil {
		return found, nil, errors.Join(err, lock.Close())
	}
	return found, lock, err
}

func (f LogLocation) lockLog() (io.Closer, error) {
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

// relink replaces the link durably: if the old link reappeared after a power cut, it would lead to an outdated log.
func relink(data, target string) error {
	link := filepath.Join(data, "log")
	if target == "" {
		return os.Remove(link)
	}
	if err := os.MkdirAll(data, 0o750); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	for dir := target; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		// A failure is harmless. If a parent cannot be synced, this process has not just created anything in it.
		_ = vfs.OS{}.SyncDir(filepath.Dir(dir))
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

// StampNewStart raises the count of starts in the stamps (see the package comment), so that a later start recognizes
// earlier copies of the log as outdated. Call it when the start has succeeded, before the first record is logged.
func StampNewStart(data string) error {
	return writeOwnerStamps(data, filepath.Join(data, "log"), 1)
}

var writeStamps = dirowner.Write // tests replace it, because they cannot fill a disk without root

// writeOwnerStamps writes the stamps, which record that the linked folders belong to the data directory. It raises their count of
// starts by the given number. A directory that has never had a link needs no stamps.
func writeOwnerStamps(data, log string, starts uint64) error {
	if lacksIdentityFile(data) == containsLog(log) {
		// This is a log without its data directory, or the reverse. The node will refuse to start, and the stamps must still
		// describe the real files when the operator has brought those back.
		return nil
	}
	folders := []string{log}
	if snap := filepath.Join(data, "snap"); linkTarget(snap) != "" {
		folders = append(folders, snap)
	} else if dirowner.Read(data).Start == 0 && resolveSymlinks(log) == filepath.Join(resolveSymlinks(data), "log") || !existsOrIsForbidden(log) {
		return nil
	}
	err := writeStamps(resolveSymlinks(data), folders, starts)
	if err != nil && !vfs.IsDiskFull(err) { // a server must start on a full disk
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}
