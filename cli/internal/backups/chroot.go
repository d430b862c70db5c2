package backups

import (
	"cmp"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// Chroot is the path in a cluster's address, or "". It translates between the user's paths and those in the log.
type Chroot string

// Add returns a user's path as the servers know it.
func (c Chroot) Add(path string) string {
	return cmp.Or(string(c)+strings.TrimSuffix(path, "/"), "/")
}

// Has reports whether a path of the servers is visible to the user.
func (c Chroot) Has(path string) bool { return c == "" || zpath.Within(path, string(c)) }

// Strip is the inverse of Add. Every path outside the chroot becomes the root, which a change above it affects.
func (c Chroot) Strip(path string) string {
	switch {
	case c == "" || path == "":
		return path
	case !c.Has(path) || path == string(c):
		return "/"
	}
	return path[len(c):]
}
