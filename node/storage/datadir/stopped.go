package datadir

import (
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// stoppedFile holds the last record of the log at a clean shutdown. Without this file, a log would look complete even
// if it had lost its newest segment, or was truncated at a point where it had been idle (a seal). The file is valid
// only for the start whose number it contains, because versions up to 0.4.0 do not update it.
const stoppedFile = "stopped"

const stoppedText = "directory %x\nstart %d\nlast record %016x\n"

func (d *Dir) stoppedNote(last zxid.Zxid) string {
	return fmt.Sprintf(stoppedText, d.Identity().Incarnation, d.meta.current.Boots, uint64(last))
}

// Stop notes a clean shutdown, and the last record of the log. Call it last, after closing the log.
func (d *Dir) Stop(last zxid.Zxid) error {
	if err := d.Reclaim(); errors.Is(err, ErrEmptied) {
		return nil // the directory stays as the operator has left it
	} else if err != nil {
		return err
	}
	err := vfs.WriteFile(d.fs, d.path(stoppedFile), []byte(d.stoppedNote(last)))
	if err != nil && !vfs.Lacks(err) { // on a full disk, the shutdown is clean nevertheless
		return err
	}
	return d.SetClean(true)
}

// Stopped returns the last record at the clean shutdown after the last start, if that is known. Call it before Boot.
func (d *Dir) Stopped() (last zxid.Zxid, known bool) {
	if !d.meta.current.Clean {
		return 0, false
	}
	b, _ := vfs.ReadFile(d.fs, d.path(stoppedFile), slotBytes) // without the file, some damage goes unnoticed
	var incarnation []byte
	var boots, z uint64
	_, _ = fmt.Sscanf(string(b), stoppedText, &incarnation, &boots, &z) // the comparison below checks it
	if string(b) != d.stoppedNote(zxid.Zxid(z)) {
		return 0, false
	}
	return zxid.Zxid(z), true
}
