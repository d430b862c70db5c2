package textfile

import (
	"fmt"
	"io"
	"os"
)

// BytesMax limits the files that have no limit of their own.
const BytesMax = 16 << 20

// ReadBytes returns the content of a file as it is, or an error if it has more bytes than the limit. It counts what it
// reads, because pipes and devices have no size.
func ReadBytes(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // it was only read
	return ReadAll(f, path, limit)
}

// ReadAll is like ReadBytes, for a stream. The name appears only in error messages.
func ReadAll(r io.Reader, name string, limit int) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(b) > limit {
		return nil, fmt.Errorf("%s has too many bytes, the limit is %d; is this the right file?", name, limit)
	}
	return b, nil
}
