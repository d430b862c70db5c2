package source

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// These znodes describe the old cluster.
const (
	configPath = "/zookeeper/config"
	keeperPath = "/keeper"
)

// identifyServer finds out how to interpret the server's answers.
func (r *Reader) identifyServer(ctx context.Context) error {
	extensions, err := r.client.Extensions(ctx)
	if err != nil {
		return err
	}
	if extensions.Has(client.ExtListPage) {
		_, _, err := r.client.Kind(ctx, "/zookeeper")
		r.summary.Kinds = !errors.Is(err, client.ErrUnsupported) // readNode reports other errors
		return nil
	}
	acl, _, err := r.client.GetACL(ctx, "/")
	if err != nil {
		return explain("/", err)
	}
	// No client can create a znode without a zxid. Early versions of Keeper lack that znode, but their root has no ACL.
	stat, exists, err := r.client.Exists(ctx, keeperPath)
	r.summary.Keeper = exists && stat.Czxid == 0 || len(acl) == 0
	return explain(keeperPath, err)
}

type znode struct {
	stat     client.Stat
	record   *wire.MirrorNode // nil for an ephemeral znode
	children []string         // their paths
}

func (r *Reader) readNode(ctx context.Context, path string) (znode, error) {
	data, stat, err := r.client.Get(ctx, path)
	n := znode{stat: stat}
	if err != nil || isEphemeral(stat) {
		return n, err
	}
	// This only spares the wait for checkUnchanged. Restored data can have zxids that its server has not reached.
	if written := max(stat.Mzxid, stat.Pzxid); written > r.began && written <= r.client.LastZxid() && !r.summary.Keeper {
		return n, ErrChanged
	}
	n.record = &wire.MirrorNode{
		Path:     []byte(path),
		Data:     data,
		Czxid:    stat.Czxid,
		Mzxid:    stat.Mzxid,
		Pzxid:    stat.Pzxid,
		Ctime:    stat.Ctime,
		Mtime:    stat.Mtime,
		Version:  stat.Version,
		Aversion: stat.Aversion,
		Created:  counter(stat, r.summary.Keeper),
	}
	if stat.EphemeralOwner == containerOwner {
		n.record.Kind = wire.NodeContainer
	}
	if n.record.ACL, err = r.readACL(ctx, path); err != nil {
		return n, err
	}
	if err := r.readKind(ctx, n.record); err != nil {
		return n, err
	}
	n.children, err = r.readChildren(ctx, path, stat)
	return n, err
}

// containerOwner is the owner that Keeper shows for a container.
const containerOwner = math.MinInt64

// isEphemeral reports whether a znode ends with a session. One with children never does, whatever its owner stands for.
func isEphemeral(stat client.Stat) bool {
	return stat.EphemeralOwner != 0 && stat.EphemeralOwner != containerOwner && stat.NumChildren == 0
}

// counter returns the number of a znode's next sequential child, which no server shows.
//
// In ZooKeeper, it counts the creates, and cversion counts the creates and the deletes. Keeper's converter starts both at ZooKeeper's
// counter, so that formula could hand out numbers again. But every create raises both, so Keeper's cversion is never too low.
func counter(stat client.Stat, keeper bool) int64 {
	if keeper {
		return max(int64(uint32(stat.Cversion)), int64(stat.NumChildren))
	}
	return int64(uint32(stat.Cversion+stat.NumChildren) / 2)
}

// hasWrapped reports whether the highest sequence number of the children is above next, only because cversion has too few bits.
// Other names end with numbers too, such as times and IDs. So the bits that are left must fit the counter.
func hasWrapped(next int64, children []string) bool {
	const period, numberMax = 1 << 31, 1e11
	var highest int64
	for _, child := range children {
		digits := child[len(strings.TrimRight(child, "0123456789")):]
		number, _ := strconv.ParseInt(digits, 10, 64) // 0 for none, and the maximum for too many
		highest = max(highest, number)
	}
	return highest >= next && highest < numberMax && highest%period < next
}

func (r *Reader) readACL(ctx context.Context, path string) (none wire.ACLs, _ error) {
	acl, _, err := r.client.GetACL(ctx, path)
	switch {
	case err != nil:
		return none, err
	case len(acl) == 0: // Keeper does not store the open ACL
		acl = client.OpenACL()
	case len(acl) > tree.ACLEntriesMax:
		return none, fmt.Errorf("the ACL of %s has %d entries, and the limit is %d; shorten it", path, len(acl), tree.ACLEntriesMax)
	}
	for _, entry := range acl {
		// Servers show an x instead of the digest to clients without the permission ADMIN.
		if entry.ID.Scheme == "digest" && strings.HasSuffix(entry.ID.ID, ":x") {
			return none, fmt.Errorf("the ACL of %s shows %s, so its digest is %w", path, entry.ID.ID, ErrHidden)
		}
	}
	return wire.NewACLs(acl...), nil
}

func (r *Reader) readKind(ctx context.Context, n *wire.MirrorNode) error {
	if !r.summary.Kinds {
		return nil
	}
	mode, ttl, err := r.client.Kind(ctx, string(n.Path))
	if mode == client.ModeContainer {
		n.Kind = wire.NodeContainer
	}
	if mode == client.ModeTTL {
		n.Kind = wire.NodeTTL
		n.Owner = uint64(ttl.Milliseconds())
	}
	return err
}

func (r *Reader) readChildren(ctx context.Context, path string, stat client.Stat) ([]string, error) {
	if stat.NumChildren == 0 {
		return nil, nil
	}
	names, now, err := r.client.ListAll(ctx, path)
	switch {
	case err != nil:
		return nil, err
	case now.Cversion != stat.Cversion:
		return nil, ErrChanged
	case len(names) < int(stat.NumChildren):
		return nil, fmt.Errorf("some children of %s are %w", path, ErrHidden)
	}
	paths := make([]string, 0, len(names))
	for _, name := range names {
		child := strings.TrimSuffix(path, "/") + "/" + name
		describesCluster := child == configPath || child == keeperPath && r.summary.Keeper
		if !describesCluster {
			paths = append(paths, child)
		}
	}
	return paths, nil
}
