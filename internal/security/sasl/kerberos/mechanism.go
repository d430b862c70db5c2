// Package kerberos implements the server's side of the SASL mechanism GSSAPI with
// Kerberos 5 (RFC 4752). It only computes tokens. The server never talks to a KDC, because
// its key is in a keytab.
//
// A login has at least three tokens: the client's ticket, the server's offer of a security layer (none, as nothing is
// signed or encrypted), and the client's choice. The server refuses a replay, which it recognizes by the authenticator
// that the client sends with its ticket. It remembers authenticators only for the allowed clock skew, so the memory for
// them is bounded by the number of logins in that time.
//
// The library is go-krb5/krb5, the maintained successor of gokrb5. This package adds checks of realms and key types to it.
package kerberos

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/go-krb5/krb5/iana/etypeID"
	"github.com/go-krb5/krb5/iana/nametype"
	"github.com/go-krb5/krb5/keytab"
	"github.com/go-krb5/krb5/types"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/authtolocal"
)

// ErrKeytab means that the keytab or the principal is unusable.
var ErrKeytab = errors.New("keytab")

// Options are the settings of the mechanism.
type Options struct {
	Keytab string // name of the file
	// Principal is the server's principal, such as zookeeper/host.example.org@EXAMPLE.ORG. The realm defaults to the
	// one in the keytab.
	Principal string
	// RemoveHost and RemoveRealm shorten bob/host@REALM to bob@REALM and bob/host.
	RemoveHost  bool
	RemoveRealm bool
	// Rules replace the first component of a name. Without rules, clients of other realms are refused.
	Rules authtolocal.Rules
	// KeepUnmapped gives a client of the server's realm the rights of the name that it would have without Rules, too.
	KeepUnmapped bool
}

// Mechanism logs in clients from the server's realm, and from the realms that this realm trusts.
type Mechanism struct {
	opt   Options
	name  types.PrincipalName
	realm string
	keys  atomic.Pointer[keytab.Keytab] // the principal's keys; Reload replaces them
}

// New reads the keytab, which must contain a key of the principal.
func New(o Options) (*Mechanism, error) {
	name, realm, hasRealm := strings.Cut(o.Principal, "@")
	if name == "" || hasRealm && realm == "" {
		return nil, fmt.Errorf("%w: principal %q must look like zookeeper/host.example.org@EXAMPLE.ORG", ErrKeytab,
			o.Principal)
	}
	keys, err := readKeytab(o.Keytab)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeytab, err)
	}
	if !hasRealm {
		if realm = onlyRealm(keys, name); realm == "" {
			return nil, fmt.Errorf("%w: %s must have keys of %s in exactly one realm; write the principal like zookeeper/host.example.org@EXAMPLE.ORG",
				ErrKeytab, o.Keytab, name)
		}
	}
	m := &Mechanism{opt: o, name: types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, name), realm: realm}
	if err := m.keepOwnKeys(keys); err != nil {
		return nil, err
	}
	m.keys.Store(keys)
	return m, nil
}

// CheckKeys returns an error if the server has no AES key. A KDC then usually issues tickets that the server refuses.
func (m *Mechanism) CheckKeys() error {
	entries := m.keys.Load().Entries
	for _, e := range entries {
		if checkKeyType(e.Key.KeyType) == nil {
			return nil
		}
	}
	return fmt.Errorf("the key of %s in %s has %w", m.opt.Principal, m.opt.Keytab, checkKeyType(entries[0].Key.KeyType))
}

// checkKeyType returns an error unless a key's encryption type is a variant of AES. This package implements only the
// token format of RFC 4121, and older ciphers use other formats.
func checkKeyType(kind int32) error {
	name := strconv.Itoa(int(kind))
	switch kind {
	case etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA256_128,
		etypeID.AES256_CTS_HMAC_SHA384_192:
		return nil
	case etypeID.RC4_HMAC:
		name = "RC4"
	case etypeID.DES3_CBC_SHA1_KD:
		name = "triple DES"
	case etypeID.CAMELLIA128_CTS_CMAC, etypeID.CAMELLIA256_CTS_CMAC:
		name = "Camellia"
	}
	return fmt.Errorf("the encryption type %s, which is not supported; enable AES for the server's and the clients' principals, "+
		"and create their keytabs again", name)
}

// gssTag is the first byte of the first token of every GSS-API conversation.
const gssTag = 0x60

// Takes reports whether a token begins a GSS-API conversation.
func (*Mechanism) Takes(first []byte) bool { return len(first) > 0 && first[0] == gssTag }

// Begin implements sasl.Mechanism.
func (m *Mechanism) Begin() sasl.Conversation { return &conversation{mechanism: m} }
