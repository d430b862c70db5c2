package datadir

import (
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// stoppedFile holds the last record of the log at a clean shutdown. Without this file, a log would look complete even
// if it had lost its newest segment, or was truncated right after a seal, the frame that an idle log writes. The file
// contains the number of the start that this shutdown ended (Meta.Boots). It is valid only while that start is the
// latest one, because a later run may not have updated the file.
const stoppedFile = "stopped"

const stoppedText = "directory %x\nstart %d\nlast record %016x\n"

func (d *Dir) cleanStopText(last zxid.Zxid) string {
	return fmt.Sprintf(stoppedText, d.Identity().Incarnation, d.meta.current.Boots, uint64(last))
}

// MarkCleanStop notes a clean shutdown, and the last record of the log. Call it last, after closing the log.
func (d *Dir) MarkCleanStop(last zxid.Zxid) error {
	if err := d.RelockIfStillOwned(); errors.Is(err, ErrEmptied) {
		return nil // the directory stays as the operator has left it
	} else if err != nil {
		return err
	}
	err := vfs.WriteFile(d.fs, d.path(stoppedFile), []byte(d.cleanStopText(last)))
	// If the disk is too full for this file, the shutdown still counts as clean.
	if err != nil && !vfs.IsOutOfResources(err) {
		return err
	}
	return d.SetCleanShutdown(true)
}

// LastCleanStop returns the record with which the log ended when the server last shut down. The second result is false if
// that shutdown was not clean, or did not note the record. Call it before IncrementBootCount.
func (d *Dir) LastCleanStop() (last zxid.Zxid, known bool) {
	if !d.meta.current.Clean {
		return 0, false
	}
	// An error is ignored. The only consequence is that the server would not notice if its log had lost its end.
	b, _ := vfs.ReadFile(d.fs, d.path(stoppedFile), slotBytes)
	var incarnation []byte
	var boots, z uint64
	_, _ = fmt.Sscanf(string(b), stoppedText, &incarnation, &boots, &z) // the comparison below detects malformed content
	if string(b) != d.cleanStopText(zxid.Zxid(z)) {
		return 0, false
	}
	return zxid.Zxid(z), true
}
