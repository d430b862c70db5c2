package tree

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Together is a function that runs independent tasks, possibly in parallel, and returns when all are done. The caller
// supplies it, because this package starts no goroutines.
type Together func(tasks ...func())

// OneByOne is a Together that runs the tasks one after the other, in the calling goroutine.
func OneByOne(tasks ...func()) {
	for _, do := range tasks {
		do()
	}
}

// restorer builds a tree from the records of an image.
type restorer struct {
	t          *Tree
	header     imageHeader
	acls       map[uint32]*acl // by the image's ids
	nodes      uint64
	headerRead bool // the header has been read
	endRecord  []byte

	// siblings is the list to which the last node was added. It is cached because siblings are usually adjacent in an
	// image.
	siblings *childList
	quotas   []*znode
	// queue holds nodes that are not in the index yet. They can wait until the end of the image, because they appear to
	// have no children, so no other node has to look them up as its parent.
	queue         indexQueue
	queueInserted bool // the queue is in the index, so further nodes are inserted directly

	// orphans has the nodes that came before their parents or their sessions, by the path of the parent. If a node
	// changes while an image is being taken, it is written to the image at once, ahead of its turn. So in the image of
	// a busy server most nodes can be orphans.
	orphans map[string]*[]nodeID
}

// Restore reads an image and returns its tree. It returns ErrCorrupt if anything is missing or duplicated, or if the
// digest does not match.
//
// Restore is a pipeline with three stages: it reads one piece of the image, decodes the nodes of the previous piece,
// and adds the nodes of the piece before that to the tree. It passes the stages to the function 'together', which may
// run them in parallel.
func Restore(r io.Reader, together Together) (*Tree, error) {
	restorer := restorer{t: newTree(), acls: make(map[uint32]*acl), orphans: make(map[string]*[]nodeID)}
	var decoding, decoded []*part
	for previous, next, spare := new(piece), new(piece), new(piece); restorer.endRecord == nil || len(decoding)+len(decoded) > 0; previous, next, spare = next, spare, previous {
		var readErr, addErr error
		tasks := []func(){func() { addErr = restorer.add(decoded) }}
		if next.parts, next.others = nil, nil; restorer.endRecord == nil {
			tasks = append(tasks, func() { readErr = next.read(r, previous) })
		}
		for _, p := range decoding {
			tasks = append(tasks, func() { p.decode(restorer.t, restorer.acls) })
		}
		together(tasks...)
		if addErr != nil {
			return nil, addErr
		}
		for _, b := range next.others {
			if err := restorer.record(b[0], b[recordPrefixBytes:]); err != nil {
				return nil, err
			}
		}
		if readErr != nil {
			return nil, fmt.Errorf("%w: record after %d nodes: %w", ErrCorrupt, restorer.nodes, readErr)
		}
		decoding, decoded = next.parts, decoding
	}
	restorer.t.nodes.insertAll(&restorer.queue, together)
	restorer.queueInserted = true
	return restorer.t, restorer.finish()
}

var (
	errRecordTooLong = errors.New("record too long")
	errRecordOrder   = errors.New("record out of order")
)

func (rs *restorer) record(kind byte, b []byte) error {
	ok := false
	switch {
	case (kind == recordHeader) == rs.headerRead:
		return fmt.Errorf("%w: %w: %q after %d nodes", ErrCorrupt, errRecordOrder, kind, rs.nodes)
	case kind == recordHeader:
		if len(b) > 0 {
			if err := formats.Check("the snapshot", int(b[0]), formats.NewestImageVersion); err != nil {
				return err
			}
		}
		ok = rs.readHeader(b)
	case kind == recordACL:
		ok = rs.readACL(b)
	case kind == recordSession:
		ok = rs.readSession(b)
	case kind == recordEnd:
		rs.endRecord, ok = b, len(b) == 8
	}
	if !ok {
		return fmt.Errorf("%w: invalid %q record of %d bytes after %d nodes", ErrCorrupt, kind, len(b), rs.nodes)
	}
	return nil
}

func (rs *restorer) readHeader(b []byte) bool {
	b = formats.ImageHeader(b)
	if len(b) < headerBytes || len(b) > headerBytes+forwardBytesMax || b[0] < formats.ImageVersion {
		return false
	}
	rs.headerRead = true
	u64 := binary.LittleEndian.Uint64
	rs.header = imageHeader{
		lastApplied: zxid.Zxid(u64(b[1:])), nodes: u64(b[9:]), sessions: u64(b[17:]),
		acls: binary.LittleEndian.Uint32(b[25:]), digest: u64(b[29:]),
		mirror: Mirror{phase: wire.MirrorPhase(b[37]), Readable: b[38] != 0, zxid: zxid.Zxid(u64(b[39:])),
			Forward: string(b[headerBytes:])},
		format3: b[0] == formats.NewestImageVersion,
	}
	m := &rs.header.mirror
	return b[38] <= 1 && m.phase <= wire.MirrorGone && (m.phase != wire.MirrorNone || *m == Mirror{})
}

// readACL interns the list under a new id, because the image's ids have gaps.
func (rs *restorer) readACL(b []byte) bool {
	if len(b) < 8 {
		return false
	}
	id, raw := binary.LittleEndian.Uint32(b), b[4:]
	r := wire.NewReader(raw)
	r.ACLs()
	if !r.OK() || len(r.Rest()) > 0 || rs.acls[id] != nil || rs.t.acls.byRaw[string(raw)] != nil {
		return false
	}
	a := rs.t.acls.intern(raw)
	a.refs = 0 // restorer.add counts the references
	rs.acls[id] = a
	return true
}

func (rs *restorer) readSession(b []byte) bool {
	if len(b) != sessionBytes {
		return false
	}
	s := &session{
		ID:        binary.LittleEndian.Uint64(b),
		TimeoutMs: int32(binary.LittleEndian.Uint32(b[8:])),
		Owner:     zxid.ServerID(binary.LittleEndian.Uint32(b[12:])),
		Nonce:     binary.LittleEndian.Uint64(b[16:])}
	copy(s.Password[:], b[24:])
	if s.ID == 0 || rs.t.sessions[s.ID] != nil {
		return false
	}
	rs.t.addSession(s)
	return true
}

// add adds decoded nodes to the tree.
func (rs *restorer) add(parts []*part) error {
	t := rs.t
	for _, part := range parts {
		if !part.valid {
			return fmt.Errorf("%w: invalid node after %d nodes", ErrCorrupt, rs.nodes+uint64(part.count))
		}
		t.nodes.add(part.nodes, part.count)
		t.digest += part.digest
		i := 0
		for b := range part.encoded {
			n, path := &part.nodes.nodes[i], imagePath(b)
			i++
			t.acls.byID[n.acl].refs++
			if !rs.findParent(n, alias(path)) {
				rs.postpone(n, wire.Parent(alias(path)))
				continue
			}
			if err := rs.connect(n, path); err != nil {
				return err
			}
			if n.extraIndex != 0 && len(rs.orphans) > 0 {
				if err := rs.adoptOrphans(n); err != nil {
					return err
				}
			}
		}
		rs.nodes += uint64(part.count)
	}
	return nil
}

// findParent sets n's parent. It returns false if the tree does not have that parent, or the node's session, yet.
func (rs *restorer) findParent(n *znode, path string) bool {
	if path == pathRoot {
		return n.kind == kindPersistent
	}
	if rs.lacksSession(n) {
		return false
	}
	if dir := path[:len(path)-int(n.nameLen)]; rs.siblings == nil || rs.siblings.dir != dir {
		parent := rs.t.nodes.find(wire.Parent(path))
		if parent == nil || parent.kind == kindEphemeral {
			return false
		}
		rs.siblings = parent.ensureChildren()
	}
	n.list = rs.siblings.number
	return true
}

func (rs *restorer) lacksSession(n *znode) bool {
	return n.kind == kindEphemeral && rs.t.sessions[n.owner()] == nil
}

// connect adds a node that has found its parent to the tree.
func (rs *restorer) connect(n *znode, path []byte) error {
	if !rs.t.link(n) {
		return fmt.Errorf("%w: two nodes %q", ErrCorrupt, n.path())
	}
	if strings.HasPrefix(n.dir(), pathQuota) {
		rs.quotas = append(rs.quotas, n)
	}
	if n.extraIndex != 0 || rs.queueInserted {
		rs.t.nodes.insert(n)
	} else {
		rs.queue.add(rs.t.nodes, n, path)
	}
	return nil
}

// postpone keeps an orphan for adoptOrphans.
func (rs *restorer) postpone(n *znode, parent string) {
	waiting := rs.orphans[parent]
	if waiting == nil {
		waiting = new([]nodeID)
		rs.orphans[strings.Clone(parent)] = waiting
	}
	*waiting = append(*waiting, n.id)
}

// adoptOrphans adds the orphans below the node 'top' to the tree, except those that still lack their sessions. It must
// be called as soon as 'top' is in the tree. While an orphan waits, its descendants cannot find their parents, so each
// of them that arrives becomes an orphan too.
func (rs *restorer) adoptOrphans(top *znode) error {
	var buffer [pathStackBytes]byte
	path := buffer[:0]
	for parents := []*znode{top}; len(parents) > 0; {
		parent := parents[len(parents)-1]
		parents = parents[:len(parents)-1]
		path = parent.appendPath(path[:0])
		waiting := rs.orphans[string(path)]
		if waiting == nil || parent.kind == kindEphemeral {
			continue
		}
		parentPath := string(path)
		delete(rs.orphans, parentPath)
		for _, id := range *waiting {
			n := rs.t.nodes.at(id)
			if rs.lacksSession(n) {
				rs.postpone(n, parentPath)
				continue
			}
			n.list = parent.ensureChildren().number
			path = n.appendPath(path[:0])
			if err := rs.connect(n, path); err != nil {
				return err
			}
			if n.extraIndex != 0 {
				parents = append(parents, n)
			}
		}
	}
	return nil
}

// adoptRest adds the nodes that are still orphans at the end of the image: ephemeral ones, and the children of a node whose
// Stat does not show that it has any.
func (rs *restorer) adoptRest() error {
	for _, path := range slices.Sorted(maps.Keys(rs.orphans)) { // parents first
		if parent := rs.t.nodes.find(path); parent != nil {
			if err := rs.adoptOrphans(parent); err != nil {
				return err
			}
		}
		if rs.orphans[path] != nil {
			return fmt.Errorf("%w: a node below %q has no parent or no session", ErrCorrupt, path)
		}
	}
	return nil
}

// finish adds the remaining orphans, and verifies the totals.
func (rs *restorer) finish() error {
	t := rs.t
	got := imageHeader{
		nodes: rs.nodes, sessions: uint64(len(t.sessions)), acls: uint32(len(t.acls.byRaw)),
		lastApplied: rs.header.lastApplied, digest: rs.header.digest, mirror: rs.header.mirror,
		format3: rs.header.format3,
	}
	if binary.LittleEndian.Uint64(rs.endRecord) != got.nodes || got != rs.header {
		return fmt.Errorf("%w: the totals differ from the header: got %+v, want %+v", ErrCorrupt, got, rs.header)
	}
	for _, a := range t.acls.byID {
		if a.refs == 0 {
			return fmt.Errorf("%w: no node uses ACL %d", ErrCorrupt, a.id)
		}
	}
	if err := rs.adoptRest(); err != nil {
		return err
	}
	for _, path := range [...]string{pathRoot, pathSystem, pathQuota, pathConfig} {
		if n := t.nodes.find(path); n == nil || n.kind != kindPersistent {
			return fmt.Errorf("%w: system node %s is missing", ErrCorrupt, path)
		}
	}
	for _, n := range rs.quotas {
		t.quotaAttached(n)
	}
	t.dropDirtyQuotas() // the statistics are in the image
	t.lastApplied, t.mirror = rs.header.lastApplied, rs.header.mirror
	t.format3 = rs.header.format3
	if t.Digest() != rs.header.digest {
		return fmt.Errorf("%w: digest %x, want %x", ErrCorrupt, t.Digest(), rs.header.digest)
	}
	return nil
}
