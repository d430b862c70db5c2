package spool

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func randomStream() []byte {
	stream := make([]byte, 3*memoryBytesMax)
	_, _ = rand.NewChaCha8([32]byte{}).Read(stream)
	return stream
}

func write(s *Spool, stream []byte) error {
	for chunk := range slices.Chunk(stream, 10_000) {
		if _, err := s.Write(chunk); err != nil {
			return err
		}
	}
	return nil
}

func requireStream(t *testing.T, s *Spool, stream []byte) {
	t.Helper()
	for range 2 {
		again, err := io.ReadAll(s.Reader())
		require.NoError(t, err)
		require.True(t, bytes.Equal(stream, again), "%d bytes", len(stream))
	}
}

func TestEachReadingEqualsTheStream(t *testing.T) {
	stream := randomStream()
	temporary := t.TempDir()
	for _, folder := range []string{temporary, filepath.Join(temporary, "missing")} {
		t.Setenv("TMPDIR", folder)
		for _, length := range []int{0, 10, len(stream)} {
			s := New()
			require.NoError(t, write(s, stream[:length]))
			if folder == temporary {
				require.LessOrEqual(t, s.memory.Len(), memoryBytesMax)
				require.Empty(t, s.overflow)
			}
			requireStream(t, s, stream[:length])
			s.Close()
		}
	}
	left, err := os.ReadDir(temporary)
	require.NoError(t, err)
	require.Empty(t, left)
}

func TestFullDiskDoesNotEndTheStream(t *testing.T) {
	stream := randomStream()
	s := New()
	defer s.Close()
	require.NoError(t, write(s, stream[:2*memoryBytesMax]))

	// A read-only copy of the file refuses further writes, as a full disk does.
	kept, err := io.ReadAll(io.NewSectionReader(s.file, 0, s.fileBytes))
	require.NoError(t, err)
	name := filepath.Join(t.TempDir(), "full")
	require.NoError(t, os.WriteFile(name, kept, 0o600))
	s.Close()
	s.file, err = os.Open(name)
	require.NoError(t, err)

	require.NoError(t, write(s, stream[2*memoryBytesMax:]))
	requireStream(t, s, stream)
}

func TestOnlyMemoryHasALimit(t *testing.T) {
	fill := func(folder string) error {
		t.Setenv("TMPDIR", folder)
		s := New()
		defer s.Close()
		s.available = memoryBytesMax
		return write(s, make([]byte, 4*memoryBytesMax))
	}
	temporary := t.TempDir()
	require.NoError(t, fill(temporary))
	require.ErrorIs(t, fill(filepath.Join(temporary, "missing")), ErrNoSpace)
}
