package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// refusedFile says why the cluster has refused this directory.
const refusedFile = "refused"

// ErrRefused says that the cluster has refused a directory as an older copy (rule copies-do-not-vote).
var ErrRefused = errors.New("this data directory must not vote again")

// refusalPrefix returns the start of the file's content. It names this directory's incarnation, so that the file does not
// apply to a later directory at the same path.
func (d *Dir) refusalPrefix() string { return fmt.Sprintf("%x: ", d.Identity().Incarnation) }

// MarkRefusedByCluster makes Open fail from now on, and returns the error with which it will. Any goroutine may call it, once.
func (d *Dir) MarkRefusedByCluster(reason string) error {
	reason = reason[:min(len(reason), slotBytes/2)]
	return errors.Join(d.refusalError(reason), vfs.WriteFile(d.fs, d.path(refusedFile), []byte(d.refusalPrefix()+reason+"\n")))
}

func (d *Dir) refusalError(reason string) error {
	return fmt.Errorf("%w: %s.\nIf it was copied for a staging cluster, copy it again, and use a node table without any "+
		"address of the original cluster.\nIf it belongs to the cluster itself, another server has newer data: %s", ErrRefused, reason, ResetAdvice(d.dir))
}

// RefusalReason returns why the cluster has refused this directory as an older copy; "" if it has not, or if that cannot be read.
func (d *Dir) RefusalReason() string {
	reason, _, _ := d.readRefusal() // Open reports the error
	return reason
}

func (d *Dir) checkNotRefusedByCluster() error {
	reason, applies, err := d.readRefusal()
	if applies {
		return d.refusalError(reason)
	}
	return err
}

func (d *Dir) readRefusal() (reason string, applies bool, err error) {
	b, err := vfs.ReadFile(d.fs, d.path(refusedFile), slotBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("data directory: %w", err)
	}
	if reason, applies = strings.CutPrefix(string(b), d.refusalPrefix()); !applies {
		return "", false, nil
	}
	return strings.TrimSpace(reason), true, nil
}
