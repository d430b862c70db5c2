package wire

import (
	"errors"
	"fmt"
	"strings"
)

// Perms is a set of permission bits. Unknown bits are preserved.
type Perms int32

// The permissions of an ACL entry.
const (
	PermRead   Perms = 1
	PermWrite  Perms = 2
	PermCreate Perms = 4
	PermDelete Perms = 8
	PermAdmin  Perms = 16
	PermAll    Perms = 31
)

// permLetters are the letters of the permissions, in ZooKeeper's order.
const permLetters = "cdrwa"

var permsByLetter = [len(permLetters)]Perms{PermCreate, PermDelete, PermRead, PermWrite, PermAdmin}

// String writes a set as letters of cdrwa: create, delete, read, write, administer.
func (p Perms) String() string {
	var b strings.Builder
	for i, one := range permsByLetter {
		if p&one != 0 {
			b.WriteByte(permLetters[i])
		}
	}
	return b.String()
}

// ParsePerms parses the result of String. The second result is the first letter that is not one of cdrwa, or 0 if all
// letters are valid.
func ParsePerms(s string) (p Perms, unknown rune) {
	for _, r := range s {
		i := strings.IndexRune(permLetters, r)
		if i < 0 {
			return 0, r
		}
		p |= permsByLetter[i]
	}
	return p, 0
}

// ID identifies the clients to which an ACL entry applies.
type ID struct{ Scheme, ID string }

// ACL grants permissions to an ID.
type ACL struct {
	Perms Perms
	ID    ID
}

// String writes the entry as scheme:id:perms.
func (a ACL) String() string { return a.ID.Scheme + ":" + a.ID.ID + ":" + a.Perms.String() }

// ErrACLSyntax means that a text does not have the three parts of an entry.
var ErrACLSyntax = errors.New("is not SCHEME:ID:PERMS, such as world:anyone:r")

// ParseACL parses the result of String. An id may contain any character.
func ParseACL(text string) (ACL, error) {
	scheme, rest, _ := strings.Cut(text, ":")
	last := strings.LastIndexByte(rest, ':')
	if scheme == "" || last < 0 {
		return ACL{}, fmt.Errorf("%q %w", text, ErrACLSyntax)
	}
	perms, unknown := ParsePerms(rest[last+1:])
	if unknown != 0 {
		return ACL{}, fmt.Errorf("unknown permission %q; "+
			"use letters from cdrwa (create, delete, read, write, administer)", unknown)
	}
	return ACL{Perms: perms, ID: ID{Scheme: scheme, ID: rest[:last]}}, nil
}

// WorldAnyone returns an entry that grants the permissions to everyone.
func WorldAnyone(p Perms) ACL { return ACL{Perms: p, ID: ID{Scheme: "world", ID: "anyone"}} }

// ACLEntry is one element of an ACLs vector; its slices alias the input.
type ACLEntry struct {
	Perms      Perms
	Scheme, ID []byte
}

// Append appends the entry.
func (e ACLEntry) Append(dst []byte) []byte {
	return AppendBuffer(AppendBuffer(AppendInt(dst, int32(e.Perms)), e.Scheme), e.ID)
}

// aclBytesMin is the size of an entry with two empty strings.
const aclBytesMin = 12

// ACLs is a vector of ACL entries in its encoded form, including the count. It is checked when it is
// decoded. The encoding is canonical, so equal lists have equal bytes. The zero value is encoded as null.
type ACLs struct{ raw []byte }

// ACLs reads a vector of ACL entries.
func (r *Reader) ACLs() ACLs {
	start := r.rest
	n := r.count(aclBytesMin)
	for i := int32(0); i < n && !r.bad; i++ {
		r.aclEntry()
	}
	if r.bad {
		return ACLs{}
	}
	return ACLs{raw: start[:len(start)-len(r.rest)]}
}

func (r *Reader) aclEntry() ACLEntry {
	return ACLEntry{Perms: Perms(r.Int()), Scheme: r.Buffer(), ID: r.Buffer()}
}

// NewACLs encodes a list, for building requests.
func NewACLs(list ...ACL) ACLs {
	raw := AppendInt(nil, int32(len(list)))
	for _, a := range list {
		raw = AppendInt(raw, int32(a.Perms))
		raw = AppendString(AppendString(raw, a.ID.Scheme), a.ID.ID)
	}
	return ACLs{raw: raw}
}

// Bytes returns the encoded form; nil for the zero value.
func (a ACLs) Bytes() []byte { return a.raw }

// Len returns the number of entries; null counts as none.
func (a ACLs) Len() int {
	r := NewReader(a.raw)
	return max(0, int(r.Int()))
}

// All iterates over the entries in order.
func (a ACLs) All(yield func(ACLEntry) bool) {
	r := NewReader(a.raw)
	n := r.Int()
	for range n {
		if e := r.aclEntry(); !yield(e) {
			return
		}
	}
}

// List returns a copy of the entries.
func (a ACLs) List() []ACL {
	list := make([]ACL, 0, a.Len())
	for e := range a.All {
		list = append(list, ACL{Perms: e.Perms, ID: ID{Scheme: string(e.Scheme), ID: string(e.ID)}})
	}
	return list
}

// Append appends the vector.
func (a ACLs) Append(dst []byte) []byte {
	if a.raw == nil {
		return AppendInt(dst, -1)
	}
	return append(dst, a.raw...)
}
