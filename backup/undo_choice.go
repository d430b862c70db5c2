package backup

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Choice has what a person needs to know about going back to a moment, besides the writes.
type Choice struct {
	Elsewhere  Elsewhere // of all transactions that are taken back
	Ephemerals []string  // those that existed at that moment, and are gone; sorted

	// The znodes that were touched since the moment, as they were then, and as they are at the end of the log.
	then, now map[string]*wire.MirrorNode
}

// Choose makes Run go back to before a change of the list, by its index. With an empty list, Run only compares. Call it once.
func (u *Undo) Choose(i int) (_ *Choice, err error) {
	s := u.found
	u.found = nil                        // frees the tree
	if u.OnlyMissing && u.Source != "" { // nothing else would show that the backup lags
		u.Report(fmt.Sprintf("%s ends with %s; znodes that were deleted after that stay deleted", u.Source, s.state.Zxid))
	}
	all := &Change{earlier: s.early}
	if len(s.changes) > 0 {
		all = &Change{First: s.changes[i].First, earlier: s.changes[i].earlier}
	}
	for _, c := range s.changes[i:] {
		all.absorb(c)
	}
	choice := &Choice{Elsewhere: all.elsewhere, then: all.earlier, now: map[string]*wire.MirrorNode{}}
	for n := range s.state.Tree.ScanNodes {
		if _, isTouched := choice.then[string(n.Path)]; isTouched {
			choice.now[string(n.Path)] = &wire.MirrorNode{Data: bytes.Clone(n.Data), ACL: n.ACL}
		}
	}
	for p, n := range choice.then {
		if n != nil && n.Kind == wire.NodeEphemeral && zpath.Within(p, u.Path) && !s.state.Tree.IsEphemeral(p) {
			choice.Ephemerals = append(choice.Ephemerals, p)
		}
	}
	slices.Sort(choice.Ephemerals)
	u.saved, err = subtree.Undo{
		Root:   u.Path,
		After:  s.state.Tree.ScanNodes,
		Before: all.earlier,
		Mark:   fmt.Sprintf("%s%x", markPrefix, uint64(all.First)),
		// Only a backup can lack the writes that would have made the change doubtful.
		Resumes:     u.Source == "" || u.Zxid != 0 || !s.after.isNewest(),
		OnlyMissing: u.OnlyMissing,
	}.Save()
	return choice, err
}

// Values returns the data of a znode at the moment, and now.
func (c *Choice) Values(path string) (then, now []byte) {
	if n := c.then[path]; n != nil {
		then = n.Data
	}
	if n := c.now[path]; n != nil {
		now = n.Data
	}
	return then, now
}

// Widens returns the rights that come back with the earlier ACL of a znode, without hashes of passwords. A missing znode
// is compared with its parent, if that has been protected since.
func (c *Choice) Widens(path string) []string {
	now := c.now[path]
	if parent := wire.Parent(path); now == nil && len(addedRights(c.then[parent], c.now[parent])) > 0 {
		now = c.now[parent]
	}
	return addedRights(c.then[path], now)
}

// addedRights returns the rights that the first znode's ACL gives, and the second one's does not.
func addedRights(wider, other *wire.MirrorNode) (added []string) {
	if wider == nil || other == nil || bytes.Equal(wider.ACL.Bytes(), other.ACL.Bytes()) {
		return nil
	}
	has := other.ACL.List()
	for _, entry := range wider.ACL.List() {
		entry.Perms &^= defaultacl.EveryonesPerms(has)
		for _, given := range has {
			if given.ID == entry.ID {
				entry.Perms &^= given.Perms
			}
		}
		if entry.ID.Scheme == "digest" {
			entry.ID.ID, _, _ = strings.Cut(entry.ID.ID, ":")
		}
		if entry.Perms != 0 {
			added = append(added, entry.String())
		}
	}
	return added
}
