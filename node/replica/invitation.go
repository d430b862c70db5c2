package replica

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/zab"
)

// Token allows one new data directory to follow a cluster. It is random, and a key pair is derived from
// it. The cluster stores the public key, and a server that joins sends a signature. So neither the tree
// nor a backup nor the network reveals a token.
type Token [16]byte

// ParseToken is the inverse of String.
func ParseToken(s string) (t Token, err error) {
	b, err := hex.DecodeString(strings.TrimSpace(s))
	if err != nil || len(b) != len(t) {
		return t, errors.New("not a token: 'zabkeeper node invite' prints 32 letters and digits")
	}
	return Token(b), nil
}

// String returns the token in hexadecimal digits.
func (t Token) String() string { return hex.EncodeToString(t[:]) }

func (t Token) key() ed25519.PrivateKey {
	seed := sha256.Sum256(append([]byte("zabkeeper token "), t[:]...))
	return ed25519.NewKeyFromSeed(seed[:])
}

// InvitationPath returns the path of the znode that makes the token valid. For a server that joins, that znode
// has a TTL. For a backup's lease it is ephemeral, so the permission ends with the session of the inviting program.
func (t Token) InvitationPath() string {
	return roster.InvitationPath(t.key().Public().(ed25519.PublicKey))
}

// Proof returns what a server with this data directory sends instead of the token.
func (t Token) Proof(inc zab.Incarnation) []byte { return t.sign(inc[:]) }

// SessionProof returns what a backup sends instead of the token, with wire.SchemeBackup.
func (t Token) SessionProof(session uint64) []byte { return t.sign(roster.SessionChallenge(session)) }

func (t Token) sign(challenge []byte) []byte {
	key := t.key()
	return append([]byte(key.Public().(ed25519.PublicKey)), ed25519.Sign(key, challenge)...)
}

// guestMissedScansMax is the number of consecutive reaper scans during which a guest (a server that follows without
// being a member) may be absent before it loses its permission. That gives its machine time to restart.
const guestMissedScansMax = 5

// ageAbsentGuests counts one more missed scan for each absent guest. It returns the znodes that hold the permissions of
// the guests that have reached guestMissedScansMax.
func (r *Replica) ageAbsentGuests() (paths []string) {
	missed := make(map[string]int)
	for path, data := range r.state.Tree.WithPrefix(roster.GuestPrefix) {
		if slices.Contains(r.guests, roster.ParseGuestID(data)) {
			continue
		}
		path = strings.Clone(path)
		missed[path] = r.reaper.missed[path] + 1
		if missed[path] >= guestMissedScansMax {
			paths = append(paths, path)
		}
	}
	r.reaper.missed = missed
	return paths
}

// deleteGuestPermissionsOfMembers deletes the permissions of the guests that have become members. They need none now, and must not
// find one after their removal (rule removed-server-gets-nothing).
func (r *Replica) deleteGuestPermissionsOfMembers() {
	for path, data := range r.state.Tree.WithPrefix(roster.GuestPrefix) {
		if r.core.Configuration().Member(roster.ParseGuestID(data)) != nil {
			r.proposeOrQueue(reapTransaction(path))
		}
	}
}
