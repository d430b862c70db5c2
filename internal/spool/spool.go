// Package spool lets a program read a stream more than once.
//
// Contract. A Spool keeps little in memory, and the rest in a temporary file that only its user can
// read, and that has no name on systems that allow this. If no such file can be created, as in a
// read-only container, it keeps everything in memory. If the disk fills up, the rest stays in
// memory. If that runs short too, the stream ends with ErrNoRoom.
package spool

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"

	"github.com/zabkeeper/zabkeeper/internal/machine"
)

// memoryBytesMax is how much a Spool keeps before it creates its file.
const memoryBytesMax = 256 << 10

// Without room on disk, a Spool keeps up to a share of the machine's memory. A buffer briefly needs
// three times its size when it grows.
const (
	memoryShare        = 3
	assumedMemoryBytes = 8 << 30 // if the system does not tell
)

// ErrNoRoom ends a stream that cannot be kept.
var ErrNoRoom = errors.New("the input fits neither into a temporary file nor into memory; set TMPDIR to a folder with more room")

// Spool is a reader that keeps what it has read. Create it with New, and close it.
type Spool struct {
	source io.Reader
	err    error // that has ended source

	memory    bytes.Buffer
	triedFile bool
	file      *os.File // has what follows memory; nil for none
	fileBytes int64
	overflow  bytes.Buffer // has what follows file, once a write to that has failed
	bytesMax  int64        // of memory and overflow together
}

// New returns a Spool that reads source.
func New(source io.Reader) *Spool {
	return &Spool{source: source, bytesMax: cmp.Or(machine.Memory().Bytes, assumedMemoryBytes) / memoryShare}
}

// Read repeats an error, so that each reading ends like the first.
func (s *Spool) Read(p []byte) (n int, _ error) {
	if s.err != nil {
		return 0, s.err
	}
	n, s.err = s.source.Read(p)
	s.keep(p[:n])
	if s.err == nil && int64(s.memory.Len()+s.overflow.Len()) > s.bytesMax {
		s.err = ErrNoRoom
	}
	return n, s.err
}

func (s *Spool) keep(p []byte) {
	if !s.triedFile && s.memory.Len()+len(p) > memoryBytesMax {
		s.triedFile = true
		if file, err := os.CreateTemp("", "zabkeeper-input-"); err == nil {
			s.file = file
			_ = os.Remove(file.Name()) // on Windows, Close does it
		}
	}
	if s.file == nil {
		s.memory.Write(p)
		return
	}
	if s.overflow.Len() == 0 {
		n, _ := s.file.Write(p) // overflow takes the rest
		s.fileBytes += int64(n)
		p = p[n:]
	}
	s.overflow.Write(p)
}

// Again returns the whole stream from its start, including what has not been read yet. Earlier
// readers must not be used afterwards.
func (s *Spool) Again() io.Reader {
	start := bytes.NewReader(s.memory.Bytes())
	if s.file == nil {
		return io.MultiReader(start, s)
	}
	return io.MultiReader(start, io.NewSectionReader(s.file, 0, s.fileBytes), bytes.NewReader(s.overflow.Bytes()), s)
}

// Close removes the temporary file.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close() // its data is no longer needed
		_ = os.Remove(s.file.Name())
	}
}
