package migration

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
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
	// sides is the number of clusters, which are read concurrently.
	sides = 2
	// Znodes that differ are read again together, when there are this many, or when the first has waited this long.
	suspectsMax    = 1 << 15
	suspectWaitMax = 10 * time.Second
	// progressEvery is how many znodes are compared between two calls of Comparison.Compared.
	progressEvery = 1 << 10
	// A znode that changes while it is read can differ for a moment. So it only counts as different if it still
	// differs after attemptsMax attempts.
	attemptsMax  = 5
	attemptPause = 200 * time.Millisecond
)

// Run walks both trees level by level, and calls the given function for every difference. It ignores nodes that
// describe the cluster itself: its members, and the statistics of quotas.
func (c *Comparison) Run(ctx context.Context, each func(Difference) error) error {
	r := &diffRun{Comparison: c, each: each}
	for r.roots = []string{"/"}; len(r.roots) > 0; {
		roots := r.roots
		r.roots = nil
		err := parallel.Walk[string, nodeResult]{
			Requests: sides,
			Read: func(path string, budget *parallel.Budget) (nodeResult, []string, error) {
				result, err := c.node(ctx, path, budget)
				return result, result.children, err
			},
			Visit: func(path string, result nodeResult, err error) error { return r.visit(ctx, path, &result, err) },
		}.Run(roots...)
		if err != nil {
			return err
		}
		if err := r.settle(ctx); err != nil {
			return err
		}
	}
	if c.Compared != nil {
		c.Compared(r.nodes)
	}
	return nil
}

// diffRun is the state of one Run.
type diffRun struct {
	*Comparison
	each     func(Difference) error
	nodes    int
	suspects []suspect
	roots    []string // subtrees that both clusters have got since the walk passed their parents
}

// suspect is a znode that differed when it was last read.
type suspect struct {
	path   string
	readAt time.Time
	walked []string // the children that the walk knows, sorted
}

// visit takes the first result for a znode.
func (r *diffRun) visit(ctx context.Context, path string, result *nodeResult, err error) error {
	r.nodes++
	if r.nodes%progressEvery == 0 && r.Compared != nil {
		r.Compared(r.nodes)
	}
	if err == nil && result.what != "" {
		r.suspects = append(r.suspects, suspect{path, time.Now(), result.children})
	} else if err := r.report(path, result, err); err != nil {
		return err
	}
	if len(r.suspects) == suspectsMax || len(r.suspects) > 0 && time.Since(r.suspects[0].readAt) > suspectWaitMax {
		return r.settle(ctx)
	}
	return nil
}

// settle compares the suspects until they are the same in both clusters, at most attemptsMax times in all. Each pause
// counts from the znode's own last read, so the pauses of all suspects overlap.
func (r *diffRun) settle(ctx context.Context) error {
	for attempt := 2; len(r.suspects) > 0; attempt++ {
		suspects := r.suspects
		r.suspects = nil
		err := parallel.Walk[suspect, nodeResult]{
			Requests: sides,
			Read: func(s suspect, budget *parallel.Budget) (nodeResult, []suspect, error) {
				if pause := attemptPause - time.Since(s.readAt); pause > 0 && !wait.For(pause, ctx.Done()) {
					return nodeResult{}, nil, ctx.Err()
				}
				result, err := r.node(ctx, s.path, budget)
				return result, nil, err
			},
			Visit: func(s suspect, result nodeResult, err error) error {
				if err == nil && result.what != "" && attempt < attemptsMax {
					r.suspects = append(r.suspects, suspect{s.path, time.Now(), s.walked})
					return nil
				}
				for _, child := range result.children {
					if _, isKnown := slices.BinarySearch(s.walked, child); !isKnown {
						r.roots = append(r.roots, child)
					}
				}
				return r.report(s.path, &result, err)
			},
		}.Run(suspects...)
		if err != nil {
			return err
		}
	}
	return nil
}

// report passes on the final result for a znode.
func (r *diffRun) report(path string, result *nodeResult, err error) error {
	switch {
	case errors.Is(err, client.ErrNoAuth) && r.Unreadable != nil:
		r.Unreadable(path)
		return nil
	case err != nil:
		return fmt.Errorf("%s: %w", path, err)
	case result.hidden && r.HiddenDigests != nil:
		r.HiddenDigests(path)
	}
	if result.what == "" {
		return nil
	}
	return r.each(Difference{Path: path, What: result.what, A: result.a, B: result.b})
}

type nodeResult struct {
	what     string
	a, b     []byte   // the data, if it differs
	children []string // paths that both clusters have
	hidden   bool     // the ACLs look equal, but the servers hide their password hashes
}

// node compares a znode once.
func (c *Comparison) node(ctx context.Context, path string, budget *parallel.Budget) (r nodeResult, _ error) {
	if describesCluster(c.A, path) && describesCluster(c.B, path) {
		return r, nil
	}
	var a, b nodeView
	var errA, errB error
	shared := sharedBudget{budget: budget}
	var reading sync.WaitGroup
	reading.Go(func() { b, errB = view(ctx, c.B, path, shared.reserve) })
	a, errA = view(ctx, c.A, path, shared.reserve)
	reading.Wait()
	if err := cmp.Or(errA, errB); err != nil {
		return r, err
	}
	r.what, r.hidden = c.difference(&a, &b), hidesDigests(&a, &b)
	if !a.absent && !b.absent && !bytes.Equal(a.Data, b.Data) {
		r.a, r.b = a.Data, b.Data
	}
	for _, name := range a.names {
		if _, both := slices.BinarySearch(b.names, name); both {
			r.children = append(r.children, zpath.Child(path, name))
		}
	}
	return r, nil
}

// sharedBudget lets the two sides of a znode reserve their memory concurrently.
type sharedBudget struct {
	mu      sync.Mutex
	budget  *parallel.Budget
	earlier int   // the bytes of the side that has asked first
	refusal error // it holds for both sides
}

// reserve expects the later side to be as large as the earlier one, so that the earlier one is rarely fetched in vain. Even
// after a refusal it passes the sum on, so that the walk makes room for both.
func (s *sharedBudget) reserve(bytes int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.earlier = cmp.Or(s.earlier, bytes)
	s.refusal = cmp.Or(s.refusal, s.budget.Reserve(s.earlier+bytes))
	return s.refusal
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

func view(ctx context.Context, cluster *client.Client, path string, reserve func(bytes int) error) (v nodeView, err error) {
	v.top = path == "/"
	v.Znode, err = subtree.Reader{Client: cluster, Ephemerals: true}.ReadWithin(ctx, path, reserve)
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
		what = append(what, describeData(a.Data, b.Data))
	}
	if !sameVisibleACL(a, b) {
		what = append(what, describeACLs(a.ACL, b.ACL))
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

// describeData says how two different values differ.
func describeData(a, b []byte) string {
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
