package migration

import (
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
	// reportEvery is how many znodes are compared before their differences are reported.
	reportEvery = 1 << 13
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
					if err := each(Difference{batch[i], r.what}); err != nil {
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
	children []string // paths that both clusters have
	hidden   bool     // the ACLs look equal, but the servers hide their password hashes
	err      error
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
			r.hidden = a.HidesDigests() && slices.Equal(a.ACL, b.ACL)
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
	if string(a.Data) != string(b.Data) {
		what = append(what, fmt.Sprintf("different data, of %d and %d bytes", len(a.Data), len(b.Data)))
	} else if (a.Data == nil) != (b.Data == nil) && !a.top { // an import does not change the root's data
		what = append(what, "no data in one, and empty data in the other")
	}
	if !slices.Equal(a.ACL, b.ACL) {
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
