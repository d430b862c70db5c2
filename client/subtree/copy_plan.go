package subtree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// copyPlan has the znodes that Copy or Move creates, parents first.
type copyPlan struct {
	nodes []*copiedNode

	ephemerals, unknownKinds wording.Paths
}

// copiedNode is a znode with its new path.
type copiedNode struct {
	Znode
	from, to string
	children int64 // how many children are copied
	// needed is the lowest counter with which new sequential children follow the copied ones.
	needed int64
	// counter is what the copy's counter will be.
	counter int64
}

// planCopy reads the znodes. It calls the function 'denied' for those that the client may not read, and leaves them out
// if that returns nil.
func planCopy(ctx context.Context, zk *client.Client, paths []string, to string, denied func(path string) error) (*copyPlan, error) {
	p := &copyPlan{}
	var hidden hiddenDigests
	var ancestors []*copiedNode
	read := func(from string, budget *parallel.Budget) (Znode, []string, error) {
		z, err := Reader{Client: zk, Kinds: true, Ephemerals: from == paths[0]}.ReadWithin(ctx, from, budget.Reserve)
		return z, nil, err
	}
	visit := func(from string, z Znode, err error) error {
		isTop := from == paths[0]
		isOutOfReach := errors.Is(err, client.ErrNoNode) || errors.Is(err, client.ErrNoAuth)
		if err != nil && (isTop || !isOutOfReach) {
			return err
		}
		for len(ancestors) > 0 && !zpath.Within(from, ancestors[len(ancestors)-1].from) {
			ancestors = ancestors[:len(ancestors)-1]
		}
		switch {
		case !isTop && ancestors[len(ancestors)-1].from != path.Dir(from): // its parent was left out
		case errors.Is(err, client.ErrNoNode):
		case err != nil:
			return denied(from)
		case !isTop && z.Mode == client.ModeEphemeral:
			p.ephemerals.Add(from)
		default:
			n := &copiedNode{Znode: z, from: from, to: to + strings.TrimPrefix(from, paths[0])}
			hidden.record(from, n.ACL)
			p.add(n, ancestors)
			ancestors = append(ancestors, n)
		}
		return nil
	}
	if err := (parallel.Walk[string, Znode]{Read: read, Visit: visit}).Run(paths...); err != nil {
		return nil, err
	}
	if hidden.paths.Len() > 0 {
		return nil, fmt.Errorf("%s, so a copy would lock their users out; nothing was changed; %s", hidden.problem(), hidden.advice())
	}
	return p, nil
}

func (p *copyPlan) add(n *copiedNode, ancestors []*copiedNode) {
	p.nodes = append(p.nodes, n)
	if n.KindUnknown {
		p.unknownKinds.Add(n.from)
	}
	if len(ancestors) == 0 {
		return
	}
	parent := ancestors[len(ancestors)-1]
	parent.children++
	if number, ok := sequenceOf(path.Base(n.from)); ok && number < parent.Counter() {
		parent.needed = max(parent.needed, number+1)
	}
}

func (n *copiedNode) addCreate(ops *client.Ops, acl []client.ACL) {
	o := client.CreateOptions{Mode: n.Mode, TTL: n.TTL, ACL: acl}
	// An ephemeral znode is copied only if the user named it explicitly. Its copy must outlive this session.
	if n.Mode == client.ModeEphemeral {
		o.Mode = client.ModePersistent
	}
	ops.Create(n.to, n.Data, o)
}

// size is a generous estimate of the bytes that it takes to create the znode.
func (n *copiedNode) size() int {
	return len(n.Data) + 2*len(n.from) + len(n.to) + 100*len(n.ACL) + 100
}

// isEmptyContainer reports whether the copy is a container without children. Raising its counter would make the servers
// delete it. They can delete the original at any time too, so no program can rely on its counter.
func (n *copiedNode) isEmptyContainer() bool {
	return n.Mode == client.ModeContainer && n.children == 0
}

// steps returns how many temporary children must be created and deleted to raise the copy's sequence counter.
func (n *copiedNode) steps() int64 { return n.counter - n.children }

// planNeededCounters plans for each copy the lowest counter with which new sequential children follow the copied ones.
// It returns the total number of steps, and the node that takes the most.
func (p *copyPlan) planNeededCounters() (steps int64, costliest *copiedNode) {
	costliest = p.nodes[0]
	for _, n := range p.nodes {
		n.counter = max(n.children, n.needed)
		steps += n.steps()
		if n.steps() > costliest.steps() {
			costliest = n
		}
	}
	return steps, costliest
}

func (p *copyPlan) steps() (steps int64) {
	for _, n := range p.nodes {
		steps += n.steps()
	}
	return steps
}

// limitCounters leaves the counters that need the most steps unraised, until the steps of the others fit into the
// budget.
func (p *copyPlan) limitCounters(budget int64) {
	bySteps := func(a, b *copiedNode) int { return cmp.Compare(a.steps(), b.steps()) }
	for _, n := range slices.SortedStableFunc(slices.Values(p.nodes), bySteps) {
		budget -= n.steps()
		if budget < 0 {
			n.counter = n.children
		}
	}
}

// planExactCounters plans to raise as many counters as the budget allows to the values that the originals have.
func (p *copyPlan) planExactCounters(budget int64, stepCost func(*copiedNode) int64) {
	cost := func(n *copiedNode) int64 { return (n.Counter() - n.counter) * stepCost(n) }
	lower := p.lowerCounters()
	slices.SortStableFunc(lower, func(a, b *copiedNode) int { return cmp.Compare(cost(a), cost(b)) })
	for _, n := range lower {
		budget -= cost(n)
		if budget < 0 {
			return
		}
		n.counter = n.Counter()
	}
}

func (p *copyPlan) lowerCounters() (lower []*copiedNode) {
	for _, n := range p.nodes {
		if n.counter < n.Counter() && !n.isEmptyContainer() {
			lower = append(lower, n)
		}
	}
	return lower
}

// warnings says how the copy differs from the original.
func (p *copyPlan) warnings() (all []string) {
	if text := describeEphemerals(&p.ephemerals); text != "" {
		all = append(all, text)
	}
	if p.unknownKinds.Len() > 0 {
		all = append(all, fmt.Sprintf("the server does not tell the kind of %s; "+
			"a container or a node with a TTL among them has become an ordinary node", &p.unknownKinds))
	}
	var lower, disordered wording.Paths
	for _, n := range p.lowerCounters() {
		if n.counter < n.needed {
			disordered.Add(n.to)
		} else {
			lower.Add(n.to)
		}
	}
	if disordered.Len() > 0 {
		all = append(all, fmt.Sprintf("the sequence counter of %s needs more steps than --counter-steps allows, "+
			"so new sequential children will sort before the copied ones, and may collide with them", &disordered))
	}
	if lower.Len() > 0 {
		all = append(all, fmt.Sprintf("the sequence counter of %s is lower than the original's; "+
			"locks and queues work there, but get numbers that were used before", &lower))
	}
	return all
}

// expiryWarnings names the copies that the servers may delete while their originals are in use.
func (p *copyPlan) expiryWarnings() []string {
	var expiring wording.Paths
	for _, n := range p.nodes {
		if n.Mode == client.ModeContainer || n.Mode == client.ModeTTL {
			expiring.Add(n.to)
		}
	}
	if expiring.Len() == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s can disappear, because the servers also delete the copies of containers "+
		"and of nodes with a TTL", &expiring)}
}
