// Package spool keeps a stream that may be too long for memory, so that a program can read it later.
//
// Contract. A Spool keeps little in memory, and the rest in a temporary file that only its user can
// read, and that has no name on systems that allow this. If no such file can be created, as in a
// read-only container, it keeps everything in memory. If the disk fills up, the rest stays in
// memory. If that runs short too, Write fails with ErrNoSpace.
package spool

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"

	"github.com/zabkeeper/zabkeeper/internal/system/resources"
)

// memoryBytesMax is how much a Spool keeps before it creates its file.
const memoryBytesMax = 256 << 10

// Without space on disk, a Spool uses up to 1/memoryShare of the machine's memory. The share is that small because the
// garbage collector lets the heap grow to twice the size of the live data.
const (
	memoryShare        = 3
	assumedMemoryBytes = 8 << 30 // if the system does not tell
)

// ErrNoSpace means that a stream cannot be kept.
var ErrNoSpace = errors.New("the input fits neither into a temporary file nor into memory; set TMPDIR to a folder with more space")

// Spool keeps what is written to it. Create it with New, and close it.
type Spool struct {
	memory    bytes.Buffer
	triedFile bool
	file      *os.File // holds what did not fit into the buffer above; nil if there is no file
	fileBytes int64
	overflow  [][]byte // the rest, if the file has failed; in chunks, to avoid copying a growing buffer
	available int64    // how many more bytes may go into 'overflow'
}

// New returns an empty Spool.
func New() *Spool {
	return &Spool{available: cmp.Or(resources.Memory().Bytes, assumedMemoryBytes) / memoryShare}
}

func (s *Spool) Write(p []byte) (int, error) {
	s.keep(p)
	if s.available < 0 {
		return len(p), ErrNoSpace
	}
	return len(p), nil
}

func (s *Spool) keep(p []byte) {
	if !s.triedFile && s.memory.Len()+len(p) > memoryBytesMax {
		s.triedFile = true
		if file, err := os.CreateTemp("", "zabkeeper-input-"); err == nil {
			s.file = file
			// Windows cannot remove an open file. There, Close removes it.
			_ = os.Remove(file.Name())
		}
	}
	if !s.triedFile {
		s.memory.Write(p)
		return
	}
	if s.file != nil && len(s.overflow) == 0 {
		// If the write fails, the unwritten bytes go into s.overflow below.
		n, _ := s.file.Write(p)
		s.fileBytes += int64(n)
		p = p[n:]
	}
	if len(p) > 0 {
		s.overflow = append(s.overflow, bytes.Clone(p))
		s.available -= int64(len(p))
	}
}

// Reader returns a new reader of all that has been written.
func (s *Spool) Reader() io.Reader {
	parts := []io.Reader{bytes.NewReader(s.memory.Bytes())}
	if s.file != nil {
		parts = append(parts, io.NewSectionReader(s.file, 0, s.fileBytes))
	}
	for _, chunk := range s.overflow {
		parts = append(parts, bytes.NewReader(chunk))
	}
	return io.MultiReader(parts...)
}

// Close removes the temporary file.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close() // its data is no longer needed
		_ = os.Remove(s.file.Name())
	}
}
