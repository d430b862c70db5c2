package certificates

import (
	"crypto/sha256"
	"io"
	"os"
)

// fileVersions identifies the versions of a Manager's files.
type fileVersions [4]fileVersion

// fileVersion is zero for a missing file. It covers the content, because a replacement can have the same time and size.
type fileVersion struct {
	modified int64
	digest   string
}

// fileVersions looks at the files. One that cannot be read, as when descriptors run out, keeps its last digest: that is no renewal.
func (o *Options) fileVersions(last fileVersions) fileVersions {
	var now fileVersions
	for i, path := range [len(now)]string{o.Certificate, o.Key, o.Trusted, o.otherTrusted} {
		info, err := os.Stat(path)
		if err != nil {
			continue
		}
		now[i] = fileVersion{modified: info.ModTime().UnixNano(), digest: last[i].digest}
		if !info.Mode().IsRegular() { // a pipe can be read only once
			continue
		}
		if digest, err := digestOf(path); err == nil {
			now[i].digest = digest
		}
	}
	return now
}

func digestOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // it was only read
	hash := sha256.New()
	// A section leaves the file's offset alone, which /dev/stdin shares with its later readers on macOS.
	_, err = io.Copy(hash, io.NewSectionReader(f, 0, storeBytesMax))
	return string(hash.Sum(nil)), err
}
