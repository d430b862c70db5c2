package auth

import (
	"crypto/sha1" //nolint:gosec // ZooKeeper's digest ids are SHA-1 by default
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"hash"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/tree"
)

// digest creates ids of the form user:base64(hash(user:password)).
type digest struct {
	newHash func() hash.Hash
	policy  *policy.Current
}

func newDigest(algorithm string, current *policy.Current) (*digest, error) {
	d := &digest{policy: current}
	switch strings.ToUpper(strings.ReplaceAll(algorithm, "-", "")) {
	case "", "SHA1":
		d.newHash = sha1.New
	case "SHA256":
		d.newHash = sha256.New
	case "SHA512":
		d.newHash = sha512.New
	default:
		return nil, fmt.Errorf("%w: digest algorithm %q: use SHA1, SHA-256 or SHA-512", ErrSettings, algorithm)
	}
	return d, nil
}

// Identify accepts nearly all credentials, because a wrong password just gives another identity. It refuses a null
// buffer, and the super user's password if that is a placeholder.
func (d *digest) Identify(credentials []byte, _ *Connection) ([]tree.Identity, error) {
	if credentials == nil {
		return nil, fmt.Errorf("%w: digest: null", ErrRefused)
	}
	id := d.idOf(credentials)
	ids := []tree.Identity{{Scheme: "digest", ID: id}}
	if id != d.policy.Load().SuperDigest {
		return ids, nil
	}
	if _, password, _ := strings.Cut(string(credentials), ":"); sasl.IsPlaceholder(password) {
		return nil, fmt.Errorf("%w: digest: the super user's password is empty or an unexpanded variable; set a real one", ErrRefused)
	}
	return append(ids, tree.Super), nil
}

func (d *digest) idOf(credentials []byte) string {
	h := d.newHash()
	h.Write(credentials)
	return digestUser(string(credentials)) + ":" + base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// digestUser returns the user's name in credentials, or in an id.
func digestUser(text string) string {
	user, _, _ := strings.Cut(text, ":")
	return user
}

// IsPlaceholderDigest reports whether an id has a placeholder instead of a hash, or the hash of an empty password. The
// hash of an unexpanded variable cannot be recognized before a client tries it.
func IsPlaceholderDigest(algorithm, id string) bool {
	user, hashed, isID := strings.Cut(id, ":")
	d, err := newDigest(algorithm, nil)
	if !isID || err != nil {
		return false
	}
	return sasl.IsPlaceholder(hashed) || id == d.idOf([]byte(user+":")) || id == d.idOf([]byte(user+":\n"))
}
