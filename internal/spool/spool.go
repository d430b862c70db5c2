// Package spool lets a program read a stream twice.
//
// Contract. A Spool keeps little in memory, and the rest in a temporary file that only its user can
// read, and that has no name on systems that allow this. If no such file can be created, as in a
// read-only container, it keeps everything in memory.
package spool

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// memoryBytesMax is how much a Spool keeps before it creates its file.
const memoryBytesMax = 256 << 10

// Spool is a reader that keeps what it has read. Create it with New, and close it.
type Spool struct {
	source io.Reader
	err    error // that has ended source

	memory    bytes.Buffer
	triedFile bool
	file      *os.File // has what follows memory; nil for none
	fileBytes int64
}

// New returns a Spool that reads source.
func New(source io.Reader) *Spool { return &Spool{source: source} }

func (s *Spool) Read(p []byte) (int, error) {
	n, err := s.readSource(p)
	if keepErr := s.keep(p[:n]); keepErr != nil {
		s.err = fmt.Errorf("keep the input in a temporary file: %w; set $TMPDIR to a folder with more room", keepErr)
		return 0, s.err
	}
	return n, err
}

// readSource repeats an error, so that the second reading ends like the first.
func (s *Spool) readSource(p []byte) (n int, _ error) {
	if s.err == nil {
		n, s.err = s.source.Read(p)
	}
	return n, s.err
}

func (s *Spool) keep(p []byte) error {
	if !s.triedFile && s.memory.Len()+len(p) > memoryBytesMax {
		s.triedFile = true
		if file, err := os.CreateTemp("", "zabkeeper-input-"); err == nil {
			s.file = file
			_ = os.Remove(file.Name()) // on Windows, Close does it
		}
	}
	if s.file == nil {
		s.memory.Write(p)
		return nil
	}
	n, err := s.file.Write(p)
	s.fileBytes += int64(n)
	return err
}

// Again returns the whole stream from its start, including what has not been read yet. The Spool
// itself must not be read afterwards.
func (s *Spool) Again() io.Reader {
	if s.file == nil {
		return io.MultiReader(&s.memory, remainder{s})
	}
	return io.MultiReader(&s.memory, io.NewSectionReader(s.file, 0, s.fileBytes), remainder{s})
}

// remainder reads what the first reading has left.
type remainder struct{ spool *Spool }

func (r remainder) Read(p []byte) (int, error) { return r.spool.readSource(p) }

// Close removes the temporary file.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close() // its data is no longer needed
		_ = os.Remove(s.file.Name())
	}
}
