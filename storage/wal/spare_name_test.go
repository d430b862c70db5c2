package wal

import (
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestErrorsDoNotNameARenamedSpare(t *testing.T) {
	err := new(Log).failPermanently("sync "+segmentName(0), &fs.PathError{Op: "sync", Path: "/data/log/" + sparePrefix + "1", Err: fs.ErrClosed})
	require.ErrorIs(t, err, fs.ErrClosed)
	require.ErrorContains(t, err, "/data/log: ")
}
