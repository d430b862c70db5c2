package defaultacl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// ErrNoHash means that an ACL has a digest entry that no login matches.
var ErrNoHash = errors.New("a digest entry needs the hash of the password")

// CheckWritten checks an ACL that a person has written, before it reaches a server. It returns an ErrNoHash for a
// password in place of its hash: that locks its user out, and stays in the servers' logs even if the write fails. The
// error does not quote the password.
func CheckWritten(acl []wire.ACL) error {
	i := slices.IndexFunc(acl, LacksHash)
	if i < 0 {
		return nil
	}
	user, _, _ := strings.Cut(acl[i].ID.ID, ":")
	if strings.HasSuffix(acl[i].ID.ID, HiddenDigest) {
		return fmt.Errorf("%w, but that of %q has an x, which servers show instead of a hash; "+
			"read the original ACL again with a login that has the permission ADMIN", ErrNoHash, user)
	}
	return fmt.Errorf("%w, but that of %q has none; log in as that user, and use auth::%s", ErrNoHash, user, acl[i].Perms)
}
