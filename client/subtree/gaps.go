package subtree

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

// hiddenDigests collects the znodes in whose ACLs the servers have replaced the password hashes by x.
type hiddenDigests struct {
	paths wording.Paths
	login string // a login that could see the hashes of the first znode
}

func (h *hiddenDigests) record(path string, acl []client.ACL) {
	if !defaultacl.HidesDigests(acl) {
		return
	}
	if h.paths.Len() == 0 {
		h.login = wording.PrintableLine(adminLogin(acl))
	}
	h.paths.Add(path)
}

func (h *hiddenDigests) problem() string {
	return fmt.Sprintf("this login sees an x instead of the digests in the ACL of %s", &h.paths)
}

func (h *hiddenDigests) advice() string {
	return "log in with the permission ADMIN, for example as " + h.login
}

// describeEphemerals returns a message about the ephemeral znodes that a copy lacks, or "" for none.
func describeEphemerals(paths *wording.Paths) string {
	if paths.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("left out %s, because ephemeral nodes belong to their sessions", paths)
}
