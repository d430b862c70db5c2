package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
)

// javaNames returns the other names that ZooKeeper may have used for a path in its zoo.cfg. Java
// reads that file as ISO 8859-1, and writes each character in the encoding of its locale: as UTF-8,
// or as a question mark in the C locale.
func javaNames(path string) []string {
	var inUTF8, inASCII strings.Builder
	for _, b := range []byte(path) {
		inUTF8.WriteRune(rune(b))
		if b > unicode.MaxASCII {
			b = '?'
		}
		inASCII.WriteByte(b)
	}
	if inASCII.String() == path {
		return nil
	}
	return []string{inUTF8.String(), inASCII.String()}
}

// directory returns the directory that the key dataDir or dataLogDir names. If that has no data, but
// the directory that Java would find has some, it returns that one.
func (z *zooCfg) directory(key string) string {
	written := z.text(key)
	others := javaNames(written)
	if len(others) == 0 {
		return written
	}
	names := append([]string{written}, others...)
	// The server's own files count first, then ZooKeeper's, and last the number of an emptied member.
	for _, evidence := range []string{"identity", "zabkeeper", "version-2", "myid"} {
		found := slices.DeleteFunc(slices.Clone(names), func(dir string) bool {
			return !hasContent(filepath.Join(dir, evidence))
		})
		if len(found) == 0 {
			continue
		}
		if found[0] != written {
			z.warn(z.values[key].property, "the server uses "+found[0]+", which has the data, because Java reads this file as ISO 8859-1",
				"rename the directory, and write its name in ASCII")
		}
		return found[0]
	}
	return written
}

// hasContent reports whether a path exists, and is not an empty directory. ZooKeeper's shell scripts
// create an empty version-2 under the name as it is written, which Java then does not use.
func hasContent(path string) bool {
	entries, err := os.ReadDir(path)
	if err == nil {
		return len(entries) > 0
	}
	_, err = os.Stat(path)
	return err == nil
}
