package migration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// Difference describes a znode that differs between two clusters.
type Difference struct {
	Path string
	What string
	// A and B are the data in the two clusters, if both have the znode and its data differs.
	A, B []byte
}

// Comparison compares the znodes of two clusters while both serve clients.
type Comparison struct {
	A, B *client.Client
	// Numbers, if set, makes Run also compare zxids, times and versions, all of which a copy preserves.
	Numbers bool
	// Compared is called with the number of znodes compared so far.
	Compared func(nodes int)
	// Unreadable is called for a znode that one of the clients may not read. Run then leaves it out,
	// with what is below it. If Unreadable is nil, Run fails instead.
	Unreadable func(path string)
	// HiddenDigests is called for a znode whose ACLs look the same, but cannot be compared completely, because the
	// servers hide their password hashes.
	HiddenDigests func(path string)
}

const (
	// compareAtOnce is how many znodes are read in parallel.
	compareAtOnce = 256
	// reportEvery is how many znodes are compared before their differences are reported. Until then, their data stays
	// in memory, up to valueBytesMax for each side of a znode.
	reportEvery   = 1 << 13
	valueBytesMax = 4 << 10
	// A znode that changes while it is read can differ for a moment. So it only counts as different if it still
	// differs after attemptsMax attempts.
	attemptsMax  = 5
	attemptPause = 200 * time.Millisecond
)

// Run walks both trees level by level, and calls the given function for every difference. It ignores nodes that
// describe the cluster itself: its members, and the statistics of quotas.
func (c *Comparison) Run(ctx context.Context, each func(Difference) error) error {
	nodes := 0
	for level := []string{"/"}; len(level) > 0; {
		var next []string
		for batch := range slices.Chunk(level, reportEvery) {
			results := make([]nodeResult, len(batch))
			parallel.For(len(batch), compareAtOnce, func(i int) { results[i] = c.node(ctx, batch[i]) })
			for i, r := range results {
				if errors.Is(r.err, client.ErrNoAuth) && c.Unreadable != nil {
					c.Unreadable(batch[i])
					continue
				}
				if r.hidden && c.HiddenDigests != nil {
					c.HiddenDigests(batch[i])
				}
				if r.err != nil {
					return fmt.Errorf("%s: %w", batch[i], r.err)
				}
				if r.what != "" {
					if err := each(c.report(ctx, batch[i], &r)); err != nil {
						return err
					}
				}
				next = append(next, r.children...)
			}
			nodes += len(batch)
			if c.Compared != nil {
				c.Compared(nodes)
			}
		}
		level = next
	}
	return nil
}

type nodeResult struct {
	what     string
	a, b     []byte   // the data, if it differs and is short
	isLong   bool     // the data differs, and must be read again
	children []string // paths that both clusters have
	hidden   bool     // the ACLs look equal, but the servers hide their password hashes
	err      error
}

func (r *nodeResult) keepValues(a, b []byte) {
	r.isLong = max(len(a), len(b)) > valueBytesMax
	if !r.isLong {
		r.a, r.b = a, b
	}
}

// report returns the difference at a path. It lacks the data if that cannot be read again.
func (c *Comparison) report(ctx context.Context, path string, r *nodeResult) Difference {
	d := Difference{Path: path, What: r.what, A: r.a, B: r.b}
	if !r.isLong {
		return d
	}
	a, _, errA := c.A.Get(ctx, path)
	b, _, errB := c.B.Get(ctx, path)
	if errA == nil && errB == nil {
		d.A, d.B = a, b
	}
	return d
}

// node compares a znode until it is the same in both clusters, at most attemptsMax times.
func (c *Comparison) node(ctx context.Context, path string) (r nodeResult) {
	if describesCluster(c.A, path) && describesCluster(c.B, path) {
		return r
	}
	for attempt := 1; ; attempt++ {
		a, errA := view(ctx, c.A, path)
		b, errB := view(ctx, c.B, path)
		if r.err = errors.Join(errA, errB); r.err != nil {
			return r
		}
		if r.what = c.difference(&a, &b); r.what == "" || attempt == attemptsMax {
			r.hidden = hidesDigests(&a, &b)
			if !a.absent && !b.absent && !bytes.Equal(a.Data, b.Data) {
				r.keepValues(a.Data, b.Data)
			}
			for _, name := range a.names {
				if _, both := slices.BinarySearch(b.names, name); both {
					r.children = append(r.children, strings.TrimSuffix(path, "/")+"/"+name)
				}
			}
			return r
		}
		if !wait.For(attemptPause, ctx.Done()) {
			r.err = ctx.Err()
			return r
		}
	}
}

// describesCluster reports whether a client's path, with its chroot, is one of the znodes in /zookeeper that differ
// between any two clusters.
func describesCluster(cluster *client.Client, path string) bool {
	full := cluster.Chroot() + path
	statistics := strings.HasPrefix(full, "/zookeeper/quota/") && strings.HasSuffix(full, "/zookeeper_stats")
	return path != "/" && (full == "/zookeeper/config" || statistics)
}

// nodeView is what a client sees of a znode.
type nodeView struct {
	subtree.Znode
	absent bool
	top    bool     // the znode is the root of the compared tree
	names  []string // of its children, sorted
}

func view(ctx context.Context, cluster *client.Client, path string) (v nodeView, err error) {
	v.top = path == "/"
	v.Znode, err = subtree.Reader{Client: cluster, Ephemerals: true}.Read(ctx, path)
	if err == nil && v.Stat.NumChildren > 0 {
		v.names, _, err = cluster.ListAll(ctx, path)
	}
	if errors.Is(err, client.ErrNoNode) {
		return nodeView{absent: true}, nil
	}
	return v, err
}

func (c *Comparison) difference(a, b *nodeView) string {
	switch {
	case a.absent && b.absent:
		return ""
	case a.absent:
		return "only in the second cluster"
	case b.absent:
		return "only in the first cluster"
	}
	var what []string
	onlyOneHasNone := (a.Data == nil) != (b.Data == nil) && !a.top // an import does not change the root's data
	if !bytes.Equal(a.Data, b.Data) || onlyOneHasNone {
		what = append(what, DescribeData(a.Data, b.Data))
	}
	if !sameVisibleACL(a, b) {
		what = append(what, fmt.Sprintf("ACLs %v and %v", a.ACL, b.ACL))
	}
	if !slices.Equal(a.names, b.names) {
		what = append(what, unmatchedChildren(a.names, b.names)...)
	}
	if c.Numbers && a.Stat != b.Stat {
		what = append(what, fmt.Sprintf("numbers %+v and %+v", a.Stat, b.Stat)) // zxids, times and versions
	}
	return strings.Join(what, "; ")
}

// hidesDigests reports whether the ACLs may differ in digests that the servers do not show.
func hidesDigests(a, b *nodeView) bool {
	return (a.HidesDigests() || b.HidesDigests()) && sameVisibleACL(a, b)
}

// sameVisibleACL compares the ACLs. If one side hides its digests, it compares only their users.
func sameVisibleACL(a, b *nodeView) bool {
	onlyUsers := a.HidesDigests() || b.HidesDigests()
	visible := func(entry client.ACL) client.ACL {
		if onlyUsers && entry.ID.Scheme == "digest" {
			entry.ID.ID, _, _ = strings.Cut(entry.ID.ID, ":")
		}
		return entry
	}
	return slices.EqualFunc(a.ACL, b.ACL, func(x, y client.ACL) bool { return visible(x) == visible(y) })
}

// DescribeData says how two different values differ.
func DescribeData(a, b []byte) string {
	if len(a) == 0 && len(b) == 0 {
		return "no data in one, and empty data in the other"
	}
	return fmt.Sprintf("different data, of %d and %d bytes", len(a), len(b))
}

// namesListedMax is how many names are listed if only one cluster has some children.
const namesListedMax = 5

func unmatchedChildren(a, b []string) (what []string) {
	for _, side := range []struct {
		which    string
		has, not []string
	}{{"first", a, b}, {"second", b, a}} {
		var only []string
		for _, name := range side.has {
			if _, both := slices.BinarySearch(side.not, name); !both {
				only = append(only, name)
			}
		}
		if n := len(only); n > namesListedMax {
			only = append(only[:namesListedMax], fmt.Sprintf("and %d more", n-namesListedMax))
		}
		if len(only) > 0 {
			what = append(what, "children only in the "+side.which+" cluster: "+strings.Join(only, ", "))
		}
	}
	return what
}
