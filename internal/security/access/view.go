package access

import "bytes"

// view applies a table to one client.
type view struct {
	*table // nil for none

	// Most clients stay in one subtree, so the view caches the last rule that admitted this client and has no other rule below it.
	cachedPath     string // "" for none
	cachedMayWrite bool
}

// isBelowCached reports whether a path is below cachedPath.
func (v *view) isBelowCached(path []byte) bool {
	n := len(v.cachedPath)
	return n > 0 && len(path) > n && path[n] == '/' && string(path[:n]) == v.cachedPath
}

// refuses returns the rule that keeps a client from doing something, or nil.
func (v *view) refuses(c *client, path []byte, need Need) *Rule {
	if v.isBelowCached(path) && (v.cachedMayWrite || !need.Writes()) {
		return nil
	}
	governed := path
	if need == CreateSequential { // /a0000000001 is not inside /a
		governed = path[:max(bytes.LastIndexByte(path, '/'), 0)]
	}
	rule := v.nearest(governed)
	if rule != nil && !rule.admits(c, need) {
		if need == Pass && v.leadsToOwnRule(c, path) {
			return nil
		}
		return rule
	}
	if rule != nil && rule.Path != v.cachedPath && v.isLeaf(rule) {
		v.cachedPath = rule.Path
		v.cachedMayWrite = c.isAmong(rule.Write)
	}
	var others []*Rule
	switch need {
	case Control:
		others = v.below[string(path)]
	case CreateSequential:
		others = v.bySequencePrefix[string(path)]
	case Pass, Read, Write, Create:
	}
	for _, other := range others {
		if !other.admits(c, need) {
			return other
		}
	}
	return nil
}
