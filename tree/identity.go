package tree

import (
	"encoding/binary"
	"net/netip"
)

// Identity is one authenticated name of a client's connection.
type Identity struct{ Scheme, ID string }

// Super is the super user's identity, to which every ACL grants all permissions.
var Super = Identity{Scheme: schemeSuper}

// SchemeAnyUser marks an identity that gives a client the permissions of a SASL user, in addition to its own. An
// example is the user whose permissions all SASL users share. The client does not become that user: an ACL entry with
// the scheme "auth" does not expand to this identity.
const SchemeAnyUser = "sasl:any"

const (
	schemeWorld  = "world"
	schemeIP     = "ip"
	schemeDigest = "digest"
	schemeSASL   = "sasl"
	schemeX509   = "x509"
	schemeSuper  = "super"
	schemeAuth   = "auth"
)

// schemeNames maps codes to schemes. Code 0 stands for any other scheme; in the encoding, that scheme's name follows
// the code.
var schemeNames = [...]string{1: schemeIP, 2: schemeDigest, 3: schemeSASL, 4: schemeX509, 5: schemeSuper}

const (
	codeOther = 0
	codeIP    = 1
	codeSASL  = 3
	codeSuper = 5
)

// Identities is the encoded list of a connection's identities, as transactions contain it: a count, then for
// each identity a scheme code and the id (an address as 4 or 16 raw bytes). The zero value is the empty list.
type Identities struct{ raw []byte }

// IdentitiesMax is how many identities a connection can have, and IdentitiesBytesMax their total
// size. They are limited because the log contains them with each of the connection's writes.
const (
	IdentitiesMax      = 255
	IdentitiesBytesMax = 4 << 10
)

// EncodeIdentities encodes a list and reports whether it is within the limits. If not, it omits the
// last identities, which can only reduce the client's rights.
func EncodeIdentities(list []Identity) (ids Identities, complete bool) {
	raw := []byte{0}
	for i, id := range list {
		before := len(raw)
		if raw = appendIdentity(raw, id); i == IdentitiesMax || len(raw) > IdentitiesBytesMax {
			return Identities{raw: raw[:before]}, false
		}
		raw[0]++
	}
	return Identities{raw: raw}, true
}

// NewIdentities is EncodeIdentities for a list that is known to be within the limits.
func NewIdentities(list []Identity) Identities {
	ids, _ := EncodeIdentities(list)
	return ids
}

func appendIdentity(dst []byte, id Identity) []byte {
	if id.Scheme == SchemeAnyUser {
		return appendBytes(appendBytes(append(dst, codeOther), schemeSASL), id.ID)
	}
	for code := 1; code < len(schemeNames); code++ {
		if schemeNames[code] != id.Scheme {
			continue
		}
		if code == codeIP {
			addr, err := netip.ParseAddr(id.ID)
			if err != nil {
				break
			}
			dst = append(dst, codeIP, byte(addr.Unmap().BitLen()/8))
			return append(dst, addr.Unmap().AsSlice()...)
		}
		return appendBytes(append(dst, byte(code)), id.ID)
	}
	return appendBytes(appendBytes(append(dst, codeOther), id.Scheme), id.ID)
}

func appendBytes(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

func (ids Identities) append(dst []byte) []byte {
	if len(ids.raw) == 0 {
		return append(dst, 0)
	}
	return append(dst, ids.raw...)
}

// loneIPv4Bytes is the length of the most frequent list, that of a client without a login: the count, the scheme's code, the length
// of the address, and the address.
const loneIPv4Bytes = 3 + 4

// splitIdentities splits an encoded list from the rest of b.
func splitIdentities(b []byte) (ids Identities, rest []byte, ok bool) {
	if len(b) == 0 {
		return Identities{}, nil, false
	}
	if len(b) >= loneIPv4Bytes && b[0] == 1 && b[1] == codeIP && b[2] == 4 {
		return Identities{raw: b[:loneIPv4Bytes]}, b[loneIPv4Bytes:], true
	}
	rest = b[1:]
	for range b[0] {
		if _, rest, ok = nextIdentity(rest); !ok {
			return Identities{}, nil, false
		}
	}
	return Identities{raw: b[:len(b)-len(rest)]}, rest, true
}

// identity is a decoded Identity; its slices alias the encoded list.
type identity struct {
	code   byte
	scheme []byte // for codeOther only
	id     []byte
}

func nextIdentity(b []byte) (id identity, rest []byte, ok bool) {
	if len(b) == 0 {
		return id, nil, false
	}
	id.code, rest = b[0], b[1:]
	if int(id.code) >= len(schemeNames) {
		return id, nil, false
	}
	if id.code == codeOther {
		if id.scheme, rest, ok = takeBytes(rest); !ok {
			return id, nil, false
		}
	}
	id.id, rest, ok = takeBytes(rest)
	if ok && id.code == codeIP && len(id.id) != 4 && len(id.id) != 16 {
		return id, nil, false
	}
	return id, rest, ok
}

func takeBytes(b []byte) (field, rest []byte, ok bool) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64(len(b)-size) {
		return nil, nil, false
	}
	b = b[size:]
	return b[:n], b[n:], true
}

// name returns the identity's scheme without allocating.
func (id identity) name() string {
	if id.code != codeOther {
		return schemeNames[id.code]
	}
	return string(id.scheme)
}

func (ids Identities) all(yield func(identity) bool) {
	if len(ids.raw) == 0 {
		return
	}
	rest := ids.raw[1:]
	for range ids.raw[0] {
		id, after, ok := nextIdentity(rest)
		if !ok || !yield(id) {
			return
		}
		rest = after
	}
}

// isSuper reports whether one of the identities is Super.
func (ids Identities) isSuper() bool {
	for id := range ids.all {
		if id.code == codeSuper {
			return true
		}
	}
	return false
}

// List decodes the identities, for whoAmI and for logs.
func (ids Identities) List() []Identity {
	var list []Identity
	for id := range ids.all {
		text := string(id.id)
		if id.code == codeIP {
			addr, _ := netip.AddrFromSlice(id.id)
			text = addr.String()
		}
		list = append(list, Identity{Scheme: id.name(), ID: text})
	}
	return list
}

// Encoded returns the list as transactions contain it; nothing for the zero value. The caller must not change it.
func (ids Identities) Encoded() []byte { return ids.raw }

// DecodeIdentities is the reverse of Encoded. The result aliases b.
func DecodeIdentities(b []byte) (ids Identities, ok bool) {
	ids, _, ok = splitIdentities(b)
	return ids, ok || len(b) == 0
}
