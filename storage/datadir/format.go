package datadir

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// formatFile says in which format the directory's content is, and which program wrote it last. A directory may lack it.
const formatFile = "format"

const formatText = "format %d\nwritten by zabkeeper %s\n"

// checkFormat refuses a directory in a later format. It ignores a damaged file, because the other files have
// their own versions.
func (d *Dir) checkFormat() error {
	b, err := vfs.ReadFile(d.fs, d.path(formatFile), slotBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("data directory: %w", err)
	}
	unknown := formats.UnknownError{What: "the data directory " + d.dir, Known: formats.Newest}
	if n, _ := fmt.Sscanf(string(b), formatText, &unknown.Format, &unknown.By); n > 0 && unknown.Format > unknown.Known {
		return &unknown
	}
	return nil
}

// formatWithoutFile is the format of a directory that has no format file. Every release that reads format files
// supports this format.
const formatWithoutFile = 2

// writeFormatFile records the format and this program's version. If only the version has changed, it ignores a write
// that fails because the disk is full, so that the server still starts after an upgrade.
func (d *Dir) writeFormatFile(id Identity) error {
	format := formats.Number
	if id.Format3 {
		format = formats.Newest
	}
	text := fmt.Sprintf(formatText, format, d.program)
	b, err := vfs.ReadFile(d.fs, d.path(formatFile), slotBytes)
	if err == nil && string(b) == text {
		return nil
	}
	storedFormat := formatWithoutFile
	_, _ = fmt.Sscanf(string(b), formatText, &storedFormat)
	if err := vfs.WriteFile(d.fs, d.path(formatFile), []byte(text)); err != nil && (!vfs.IsDiskFull(err) || storedFormat < format) {
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}

// UpgradeToFormat3 makes earlier releases refuse the directory, durably and permanently.
func (d *Dir) UpgradeToFormat3() error {
	id := d.Identity()
	if d.failed != nil || id.Format3 {
		return d.failed
	}
	if err := d.RelockIfStillOwned(); err != nil {
		return err
	}
	id.Format3 = true
	// Write the format file before the identity, because it gives an earlier release the clearer error message.
	if err := d.writeFormatFile(id); err != nil {
		return err
	}
	return d.changeIdentity(id)
}
