package tree

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/protocol/ipscheme"
	"github.com/zabkeeper/zabkeeper/wire"
)

// acl is one interned ACL. Its raw form is normalized: it is valid, has no duplicates, and has the client's identities
// in place of each entry with the scheme "auth".
type acl struct {
	id        uint32
	imageMark uint16 // equals Tree.imageMark if the running image has already written it
	chunk     uint32 // the number of the last eventChunk that refers to this ACL
	slot      uint32 // its index in that chunk's acls
	refs      int
	raw       string
	hash      uint64
	world     wire.Perms // what anyone may do
	sasl      wire.Perms // what at least one SASL user may do
	needs     Settings   // settings that make its schemes valid
	grants    []grant    // sorted by scheme and id, without duplicates
	networks  []network
}

// namesNobody reports whether all entries are for world:anyone.
func (a *acl) namesNobody() bool { return len(a.grants) == 0 && len(a.networks) == 0 }

// grant is what one identity may do.
type grant struct {
	scheme, id string
	perms      wire.Perms
}

// network is what clients with certain addresses may do.
type network struct {
	prefix netip.Prefix
	perms  wire.Perms
}

// aclTable holds the ACLs in use. An id is a position in byID, and free ids are reused.
type aclTable struct {
	byID   []*acl
	byRaw  map[string]*acl
	free   []uint32
	memory int64

	droppedNetworks bool // see Tree.DroppedNetworks
}

func newACL(id uint32, raw []byte) *acl {
	a := &acl{id: id, raw: string(raw), hash: hashBytes(seedACL, raw)}
	r := wire.NewReader(raw)
	for e := range r.ACLs().All {
		switch string(e.Scheme) {
		case schemeWorld:
			a.world |= e.Perms
			continue
		case schemeIP:
			prefix, _ := ipscheme.Parse(string(e.ID))
			a.networks = append(a.networks, network{prefix, e.Perms})
			continue
		case schemeSASL:
			a.needs |= SettingSASL
			a.sasl |= e.Perms
		case schemeX509:
			a.needs |= SettingX509
		}
		a.grants = append(a.grants, grant{string(e.Scheme), string(e.ID), e.Perms})
	}
	a.grants = mergeGrants(a.grants)
	return a
}

// mergeGrants sorts grants and combines those for the same identity.
func mergeGrants(grants []grant) []grant {
	slices.SortFunc(grants, func(a, b grant) int { return compareGrant(a, b.scheme, b.id) })
	kept := grants[:0]
	for _, g := range grants {
		if last := len(kept) - 1; last >= 0 && compareGrant(kept[last], g.scheme, g.id) == 0 {
			kept[last].perms |= g.perms
		} else {
			kept = append(kept, g)
		}
	}
	return kept
}

func compareGrant(g grant, scheme, id string) int {
	return cmp.Or(strings.Compare(g.scheme, scheme), strings.Compare(g.id, id))
}

// intern returns the table's entry for a normalized list, and increments its reference count. It adds the entry if the
// list is new.
func (t *aclTable) intern(raw []byte) *acl {
	a := t.byRaw[string(raw)]
	if a == nil {
		id := uint32(len(t.byID))
		if n := len(t.free); n > 0 {
			id, t.free = t.free[n-1], t.free[:n-1]
		} else {
			t.byID = append(t.byID, nil)
		}
		a = newACL(id, raw)
		t.byID[id], t.byRaw[a.raw] = a, a
		t.memory += aclMemory(len(raw))
	}
	a.refs++
	return a
}

func (t *aclTable) release(id uint32) {
	a := t.byID[id]
	a.refs--
	if a.refs == 0 {
		delete(t.byRaw, a.raw)
		t.memory -= aclMemory(len(a.raw))
		t.byID[id] = nil
		t.droppedNetworks = t.droppedNetworks || len(a.networks) > 0
		t.free = append(t.free, id)
	}
}

// aclEmpty is the encoded empty list. It allows everything to everyone, and clients cannot set it.
const aclEmpty = "\x00\x00\x00\x00"

// allows reports whether the identities have one of the wanted permissions, and
// how many comparisons that took.
func (a *acl) allows(want wire.Perms, ids Identities, settings Settings) (ok bool, cost int) {
	if a.world&want != 0 {
		return true, 0
	}
	return a.allowsAnyIdentity(want, ids, settings)
}

// allowsAnyIdentity looks for an identity with one of the wanted permissions.
func (a *acl) allowsAnyIdentity(want wire.Perms, ids Identities, settings Settings) (ok bool, cost int) {
	if settings&SettingSkipACL != 0 || a.raw == aclEmpty {
		return true, 0
	}
	for id := range ids.all {
		cost++
		perms := wire.Perms(0)
		switch {
		case id.code == codeSuper:
			return true, cost
		case id.code == codeIP:
			cost += len(a.networks)
			perms = a.permsOfAddress(id.id)
		case id.code == codeSASL && string(id.id) == schemeSuper:
			perms = a.sasl
		default:
			perms = a.permsOfName(id.name(), id.id)
		}
		if perms&want != 0 {
			return true, cost
		}
	}
	return false, cost
}

func (a *acl) permsOfName(scheme string, id []byte) wire.Perms {
	i, found := slices.BinarySearchFunc(a.grants, alias(id),
		func(g grant, id string) int { return compareGrant(g, scheme, id) })
	if !found {
		return 0
	}
	return a.grants[i].perms
}

func (a *acl) permsOfAddress(b []byte) (perms wire.Perms) {
	addr, _ := netip.AddrFromSlice(b)
	for _, n := range a.networks {
		if n.prefix.Contains(addr) {
			perms |= n.perms
		}
	}
	return perms
}

// checkACL checks the form of a client's list.
func checkACL(list wire.ACLs, ids Identities, settings Settings, entriesMax int) wire.ErrorCode {
	if list.Len() == 0 || list.Len() > entriesMax {
		return wire.ErrInvalidACL
	}
	for e := range list.All {
		if !checkACLEntry(e, ids, settings) {
			return wire.ErrInvalidACL
		}
	}
	return wire.OK
}

func checkACLEntry(e wire.ACLEntry, ids Identities, settings Settings) bool {
	switch string(e.Scheme) {
	case schemeWorld:
		return string(e.ID) == "anyone"
	case schemeIP:
		_, ok := ipscheme.Parse(string(e.ID))
		return ok
	case schemeDigest:
		text := strings.TrimRight(string(e.ID), ":")
		return strings.Count(text, ":") == 1
	case schemeSASL:
		return settings&SettingSASL != 0 && isPrincipal(string(e.ID))
	case schemeX509:
		return settings&SettingX509 != 0 && strings.IndexByte(string(e.ID), '=') > 0
	case schemeAuth:
		for id := range ids.all {
			if isIncludedInAuth(id) {
				return true
			}
		}
	}
	return false
}

// isPrincipal reports whether ZooKeeper accepts s as a Kerberos name. A name with an @ has at most one slash
// before it, and neither / nor @ after it. A name without an @ is a plain user and may contain anything.
func isPrincipal(s string) bool {
	name, realm, hasRealm := strings.Cut(s, "@")
	return !hasRealm || !strings.ContainsAny(realm, "/@") && strings.Count(name, "/") <= 1
}

// isIncludedInAuth reports whether id is one of the identities to which an ACL entry with the scheme "auth" expands.
func isIncludedInAuth(id identity) bool {
	return id.code != codeIP && id.code != codeSuper && id.code != codeOther
}

// appendNormalized appends an ACL that checkACL has accepted. It expands the entries with the scheme "auth" to the
// client's identities, and drops exact duplicates. It refuses a list that becomes longer than a client could have sent.
func appendNormalized(dst []byte, list wire.ACLs, ids Identities, entriesMax int) ([]byte, wire.ErrorCode) {
	start, count := len(dst), 0
	dst = wire.AppendInt(dst, 0)
	seen := make(map[string]struct{}, min(list.Len(), 64))
	add := func(e wire.ACLEntry) {
		before := len(dst)
		dst = e.Append(dst)
		if _, dup := seen[string(dst[before:])]; dup {
			dst = dst[:before]
			return
		}
		seen[string(dst[before:])] = struct{}{}
		count++
	}
	var expanded []wire.Perms
	for e := range list.All {
		if len(dst)-start > wire.FrameBytesMax || count > entriesMax {
			return dst[:start], wire.ErrInvalidACL
		}
		if string(e.Scheme) != schemeAuth {
			add(e)
			continue
		}
		if slices.Contains(expanded, e.Perms) {
			continue
		}
		expanded = append(expanded, e.Perms)
		for id := range ids.all {
			if isIncludedInAuth(id) {
				add(wire.ACLEntry{Perms: e.Perms, Scheme: []byte(id.name()), ID: id.id})
			}
		}
	}
	if count > entriesMax {
		return dst[:start], wire.ErrInvalidACL
	}
	wire.AppendInt(dst[start:start], int32(count))
	return dst, wire.OK
}

// resolveACL returns a client's list in normalized form. The result may alias the request or the
// tree's scratch space, so intern it before the next call.
func (t *Tree) resolveACL(c *change, list wire.ACLs) ([]byte, wire.ErrorCode) {
	// The usual case: an interned list is already normalized. This does not allocate.
	if a := t.acls.byRaw[string(list.Bytes())]; a != nil && a.needs&^c.settings == 0 && a.raw != aclEmpty {
		return list.Bytes(), wire.OK
	}
	if code := checkACL(list, c.ids, c.settings, c.aclEntriesMax()); code != wire.OK {
		return nil, code
	}
	raw, code := appendNormalized(t.aclScratch[:0], list, c.ids, c.aclEntriesMax())
	t.aclScratch = raw[:0]
	r := wire.NewReader(raw)
	c.cost += list.Len() + r.ACLs().Len()
	return raw, code
}
