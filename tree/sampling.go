package tree

import "iter"

// SampleWatches yields a random sample of the watched paths: at most 'limit' paths with data watches, and as many with
// child watches. With each path it yields the estimated number of watches that the path represents. The numbers are
// exact if the sample contains all paths.
func (r *WatchRegistry) SampleWatches(limit int) iter.Seq2[string, float64] {
	return func(yield func(string, float64) bool) {
		for _, t := range [...]*watchTable{&r.data, &r.child} {
			remaining := min(limit, len(t.paths))
			weight := float64(len(t.paths)) / float64(max(remaining, 1))
			for path, p := range t.paths {
				if remaining--; remaining < 0 {
					break
				}
				if !yield(path, weight*float64(p.count())) {
					return
				}
			}
		}
	}
}

// SampleEphemerals yields the paths of at most 'limit' of a session's ephemeral znodes, chosen at random. It cuts a
// path that is longer than pathBytesMax to pathBytesMax+1 bytes, so that the caller can tell that it was too long.
func (t *Tree) SampleEphemerals(session uint64, limit, pathBytesMax int) iter.Seq[string] {
	return func(yield func(string) bool) {
		s := t.sessions[session]
		if s == nil || s.ephemerals == nil || limit <= 0 {
			return
		}
		for id := range s.ephemerals.nodes {
			n := t.nodes.at(id)
			dir := n.dir()[:min(len(n.dir()), pathBytesMax+1)]
			path := append([]byte(dir), n.name()[:min(len(n.name()), pathBytesMax+1-len(dir))]...)
			if limit--; !yield(string(path)) || limit == 0 {
				return
			}
		}
	}
}

// EphemeralOwner returns the session that owns the znode at path, or 0 if the znode is not ephemeral.
func (t *Tree) EphemeralOwner(path string) (session uint64, exists bool) {
	n := t.nodes.find(path)
	if n != nil && n.kind == kindEphemeral {
		session = n.owner()
	}
	return session, n != nil
}
