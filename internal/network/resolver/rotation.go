package resolver

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// otherFamilyHeadStart replaces headStart for an address outside the preferred family (IPv4 or IPv6) when a Rotation
// mixes the two. It is short, because a machine often cannot use the other family at all.
const otherFamilyHeadStart = 20 * time.Millisecond

// Rotation lets one client go through the addresses of a name that stands for several servers
// (design note "One name can stand for several servers"). The zero value begins with the order from DNS. It is safe for
// concurrent use.
type Rotation struct {
	mu         sync.Mutex
	used       []netip.Addr // the addresses that earlier attempts have used, the least recent first
	tried      []netip.Addr // the addresses that the last Dial has tried
	hasSeveral bool
}

type rotationKey struct{}

// WithRotation makes Dial try the addresses of a name in the order of r.
func WithRotation(ctx context.Context, r *Rotation) context.Context {
	return context.WithValue(ctx, rotationKey{}, r)
}

// Advance takes the addresses that the last Dial has tried, and moves them to the end of the order. Unless Advance is
// called, the next Dial begins with the same address as the last one.
func (r *Rotation) Advance() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used = slices.DeleteFunc(r.used, func(a netip.Addr) bool { return slices.Contains(r.tried, a) })
	r.used = append(r.used, r.tried...)
	r.tried = nil
}

// HasSeveral reports whether the name had several addresses of one family at the last Dial. One address of each family
// usually means one server.
func (r *Rotation) HasSeveral() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasSeveral
}

// plan returns the order in which Dial tries the addresses. The Rotation remembers the used addresses themselves. A
// position in the list would not do, because DNS servers change the order of their results too.
//
// The family of the first address is the preferred one. Switching families changes the client's own address, which ACLs
// and access rules may name. So the other family takes part in the rotation only if it has more addresses, which means
// that some servers lack an address in the preferred family.
func (r *Rotation) plan(addresses []netip.Addr) []candidate {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used = slices.DeleteFunc(r.used, func(a netip.Addr) bool { return !slices.Contains(addresses, a) })
	ordered := slices.Clone(addresses)
	slices.SortStableFunc(ordered, func(a, b netip.Addr) int { return slices.Index(r.used, a) - slices.Index(r.used, b) })

	var preferred, other []netip.Addr
	for _, a := range ordered {
		if a.Is4() == addresses[0].Is4() {
			preferred = append(preferred, a)
		} else {
			other = append(other, a)
		}
	}
	r.hasSeveral = len(preferred) > 1 || len(other) > 1
	switch {
	case len(r.used) == 0:
		return inOrder(addresses, headStart)
	case len(other) <= len(preferred):
		return inOrder(slices.Concat(preferred, other), headStart)
	case ordered[0] == preferred[0]:
		return alternate(inOrder(preferred, headStart), inOrder(other, otherFamilyHeadStart))
	}
	return alternate(inOrder(other, otherFamilyHeadStart), inOrder(preferred, headStart))
}

// record notes the addresses that a Dial has tried, up to the one that it has reached. If it has reached none, the order stays.
func (r *Rotation) record(tried []candidate) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tried = nil
	for _, c := range tried {
		r.tried = append(r.tried, c.address)
	}
}

// alternate merges the candidates of two families, so that a family that does not work delays each address only once.
func alternate(first, second []candidate) (merged []candidate) {
	for i := range max(len(first), len(second)) {
		if i < len(first) {
			merged = append(merged, first[i])
		}
		if i < len(second) {
			merged = append(merged, second[i])
		}
	}
	return merged
}
