package server

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// ownTextRecord is the file in which a server records the text of its dynamic file, whenever that text lists the members. So
// its next start can tell a file that it had no time to update from an operator's edit (rule own-text-is-no-edit).
//
// It has the hash of one text, or of two while the server replaces one by the other.
type ownTextRecord struct {
	fs   vfs.FS
	path string
}

func ownTextRecordIn(dataDir string) ownTextRecord {
	return ownTextRecord{vfs.OS{}, filepath.Join(dataDir, "own-text")}
}

func hashLine(text string) string { return fmt.Sprintf("%x\n", sha256.Sum256([]byte(text))) }

// has reports whether a text is the server's own. Without a readable record, every text counts as an operator's.
func (r ownTextRecord) has(text string) bool {
	const bytesMax = 1 << 10
	lines, err := vfs.ReadFile(r.fs, r.path, bytesMax)
	return err == nil && strings.Contains(string(lines), hashLine(text))
}

// set replaces the record.
func (r ownTextRecord) set(texts ...string) error {
	var lines []byte
	for _, text := range texts {
		lines = append(lines, hashLine(text)...)
	}
	if err := vfs.WriteFile(r.fs, r.path, lines); err != nil {
		return fmt.Errorf("cannot record its text in the data directory: %w", err)
	}
	return nil
}

// forgetAllBut drops the texts other than the one that a start has found, so that they count as edits if they return.
func (r ownTextRecord) forgetAllBut(found string) error {
	if r.has(found) {
		return r.set(found)
	}
	return r.set()
}
