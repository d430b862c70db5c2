package subtree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Plan is what an Import has found to do. It is valid until the import's Finish.
type Plan struct {
	im      *Import
	outline *outline

	changes *changeList
	// repeats has the last line of each path that comes again after a line that needs a change.
	repeats    map[string]*input
	deletions  []*Change // children first
	hasUpdates bool
	counters   []*lowCounter // those to raise
	quotas     []string      // see Outlook

	requestBytes int // the least that a transaction of all changes needs
	guards       guards

	// What the servers are asked about before an import in batches begins.
	largest    *Change
	firstByACL []*Change // the first create with each ACL, without its data
}

// planner makes a Plan in one pass over the input.
type planner struct {
	*Import
	*Plan
	pool       *parallel.Pool
	extensions client.Extensions

	nodes      int
	exposed    wording.Paths
	hiddenIn   *input               // the first line with hidden digests
	forCreator *input               // the first new node whose ACL has the scheme auth
	withTTL    *input               // the first new node that has a TTL
	newParents map[aclNumber]parent // one for each ACL
	leftovers  []leftover

	takesChildren map[string]bool // what is known of the current batch's parents that have no line

	chooser   *defaultacl.Chooser
	inherited map[aclNumber][]client.ACL // by the ACL of a new parent
}

// leftover is an existing node whose ACL may have the temporary entry of an interrupted import.
type leftover struct {
	node    *input
	current []client.ACL
}

// Plan reads and checks the whole input, and compares it with the tree. It changes nothing. It fails if the input has
// a mistake or is incomplete, if a sequence counter cannot be raised, and with ErrExposure if a protected value would
// be stored where everyone can read it. An import that only adds nodes goes on after a node that the client may not
// read; see Incomplete.
func (im *Import) Plan(ctx context.Context, in io.Reader) (*Plan, error) {
	im.plan = &Plan{im: im, outline: newOutline(), changes: newChangeList(im.Root), repeats: map[string]*input{}}
	p := &planner{
		Import:     im,
		Plan:       im.plan,
		pool:       parallel.NewPool(parallel.ReadsMax),
		newParents: map[aclNumber]parent{},
		chooser:    defaultacl.New(im.Client, defaultacl.ForData),
		inherited:  map[aclNumber][]client.ACL{openACL: client.OpenACL()},

		takesChildren: map[string]bool{},
	}
	defer p.pool.Close()
	r := newReader(in)
	r.checkOrigin = im.CheckOrigin
	if im.Strict {
		r.strict = newStrictCheck()
	}
	if err := p.run(ctx, r); err != nil {
		im.plan.changes.close()
		return nil, unchanged(err)
	}
	return im.plan, nil
}

func unchanged(err error) error { return fmt.Errorf("nothing was changed: %w", err) }

func (p *planner) run(ctx context.Context, r *reader) (err error) {
	if err := p.checkPrunable(); err != nil {
		return err
	}
	if p.extensions, err = p.Client.Extensions(ctx); err != nil {
		return err
	}
	if p.isAllOrNothing() { // a server that lags could make a changed node look as the input wants it
		if err := syncSession(ctx, p.Client); err != nil && !errors.Is(err, client.ErrNoAuth) {
			return err
		}
	}
	if err := p.compareAll(ctx, r); err != nil {
		return err
	}
	if err := p.verdict(); err != nil {
		return err
	}
	if err := p.checkTTLs(ctx); err != nil {
		return err
	}
	if p.Prune {
		if err := p.findExtras(ctx, r.mark == markEnd); err != nil {
			return err
		}
	}
	if err := p.checkCounters(ctx); err != nil {
		return err
	}
	return p.prepareGrants(ctx)
}

func (p *planner) compareAll(ctx context.Context, r *reader) error {
	for {
		batch, err := r.batch()
		if err != nil || len(batch) == 0 {
			return err
		}
		reads := p.readExisting(ctx, batch)
		p.readParents(ctx, batch, reads)
		for i, found := range reads {
			if err := p.compareNode(ctx, batch[i], &found); err != nil {
				return batch[i].wrapError(err)
			}
		}
	}
}

func (p *planner) compareNode(ctx context.Context, n *input, found *existing) error {
	p.nodes++
	p.outline.add(n)
	p.Counters.record(p.Root, &n.Node)
	p.markParent(wire.Parent(n.Path))
	if p.hiddenIn == nil && defaultacl.HidesDigests(n.acl) {
		p.hiddenIn = n
	}
	if !p.InheritACLs && n.acl == nil {
		n.acl = client.OpenACL()
	}
	if errors.Is(found.Err, client.ErrNoAuth) {
		p.refusals.paths.Add(found.Path)
		return nil
	}
	c, err := compareData(p.Root, n, &found.Result)
	if err != nil {
		return err
	}
	if c != nil && realPath(p.Client, p.Root) == "/" && zpath.Within(realPath(p.Client, c.Path), systemPath) {
		p.system.Add(c.Path)
	}
	before := p.outline.get(n.Path)
	if before.has(missing) {
		found.acl = p.changes.acls[p.outline.newACL(n.Path)]
	}
	if c != nil && p.Replace && n.isProtectedValue() && everyoneCanRead(found.acl) {
		p.exposed.Add(c.Path)
	}
	switch {
	case before.has(missing | differs):
		p.repeats[n.Path] = n
		return nil
	case c != nil && c.Create:
		return p.addCreate(ctx, c)
	}
	p.inspectExisting(n, found, c != nil && p.Replace)
	if c == nil {
		return nil
	}
	p.outline.mark(n.Path, differs)
	p.hasUpdates = true
	return p.add(c)
}

// markParent notes that a node gets children.
func (p *planner) markParent(path string) {
	if path == "" || p.outline.get(path).has(getsChildren) {
		return
	}
	p.outline.mark(path, getsChildren)
	acl := p.outline.newACL(path)
	if _, known := p.newParents[acl]; !known && acl != noACL {
		p.newParents[acl] = parent{path: join(p.Root, path), acl: p.changes.acls[acl]}
	}
}

func (p *planner) inspectExisting(n *input, found *existing, isUpdated bool) {
	if modeOf(&found.Stat) == client.ModeEphemeral {
		p.outline.mark(n.Path, ephemeral)
	}
	if isOpen(found.acl) {
		p.outline.mark(n.Path, existsOpen)
	}
	p.guard(found.Path, &found.Stat, isUpdated)
	switch {
	case n.acl == nil, fulfills(found.acl, n.acl):
	case len(found.acl) > len(n.acl) && found.acl[len(found.acl)-1].Perms == defaultacl.TemporaryPerms:
		p.leftovers = append(p.leftovers, leftover{&input{Path: n.Path, acl: n.acl}, found.acl})
	default:
		p.otherACLs.Add(found.Path)
	}
}

func (p *planner) addCreate(ctx context.Context, c *Change) (err error) {
	n := c.node
	if err := p.checkParent(ctx, wire.Parent(n.Path)); err != nil {
		return err
	}
	// An export leaves out the ACL of a node that is as open as its parent. If that parent is protected in this tree, the
	// node must be too.
	followsParent := p.InheritACLs && len(n.ACL) == 0 && n.Path != "/"
	if n.acl == nil || followsParent {
		if n.acl, err = p.inheritedACL(ctx, n.Path); err != nil {
			return err
		}
		c.takeACL()
	}
	if defaultacl.HidesDigests(c.acl) {
		p.hidden.Add(c.Path)
	} else if p.Strict && len(n.ACL) > 0 && slices.ContainsFunc(c.acl, defaultacl.LacksHash) {
		p.passwords.Add(c.Path)
	}
	if p.forCreator == nil && namesCreator(c.acl) {
		p.forCreator = n
	}
	if p.withTTL == nil && n.TTLMs != 0 {
		p.withTTL = n
	}
	known := len(p.changes.acls)
	p.outline.addCreate(n.Path, p.changes.number(c.acl))
	if len(p.changes.acls) > known {
		p.firstByACL = append(p.firstByACL, newCreate(p.Root, &input{Path: n.Path, line: n.line, acl: n.acl}))
	}
	return p.add(c)
}

// inheritedACL returns the ACL of a new node that has none in the input. The chooser keeps a record of each path that it
// hears of, so it is asked only where the answer is not known yet.
func (p *planner) inheritedACL(ctx context.Context, path string) (acl []client.ACL, _ error) {
	if p.outline.get(wire.Parent(path)).has(existsOpen) {
		return client.OpenACL(), nil
	}
	above := p.outline.newACL(wire.Parent(path))
	if known := p.inherited[above]; known != nil {
		return known, nil
	}
	for next := wire.Parent(path); p.outline.get(next).has(missing); next = wire.Parent(next) {
		planned := defaultacl.Create{Path: join(p.Root, next), ACL: p.changes.acls[p.outline.newACL(next)]}
		if _, err := p.chooser.Plan(ctx, planned); err != nil {
			return nil, err
		}
	}
	err := retryOnConnectionLoss(func() (err error) {
		acl, err = p.chooser.For(ctx, join(p.Root, path))
		return err
	})
	if refusal, refused := errors.AsType[*defaultacl.RefusalError](err); refused {
		return nil, unusableError(refusal.Error() + `; log in with --auth, or give the line an ACL, such as "acl":["auth::cdrwa"]`)
	}
	if acl == nil {
		acl = client.OpenACL()
	}
	if above != noACL {
		p.inherited[above] = acl
	}
	return acl, err
}

// checkParent returns an error if a node can get no children, because it is ephemeral, or neither exists nor has an
// earlier line. The top's own parent may be outside the client's chroot, but then the very first write fails.
func (p *planner) checkParent(ctx context.Context, path string) error {
	traits := p.outline.get(path)
	if path == "" || p.outline.createsBelow(path) > 0 || p.takesChildren[path] {
		return nil
	}
	isEphemeral := traits.has(ephemeral)
	if !traits.has(listed) {
		stat, exists, err := p.Client.Exists(ctx, join(p.Root, path))
		switch {
		case errors.Is(err, client.ErrNoAuth):
		case err != nil:
			return err
		case !exists:
			return unusableError(fmt.Sprintf(`its parent does not exist; put the line {"path":%q} before it`, path))
		}
		isEphemeral = modeOf(&stat) == client.ModeEphemeral
	}
	if isEphemeral {
		return client.ErrNoChildrenForEphemerals
	}
	return nil
}

func (p *planner) add(c *Change) error {
	if c.Create || p.Replace {
		p.requestBytes += c.requestBytes()
		if p.largest == nil || c.requestBytes() > p.largest.requestBytes() {
			p.largest = c
		}
	}
	return p.changes.add(c)
}

// verdict returns the reason to refuse an input whose lines are all valid.
func (p *planner) verdict() error {
	switch {
	case p.hiddenIn != nil && !p.AcceptHiddenDigests:
		return p.hiddenIn.wrapError(unusableError("its ACL has an x instead of a digest, which would lock that user out; " +
			"export again with a login that has the permission ADMIN, or import with --accept-hidden-digests"))
	case p.exposed.Len() > 0:
		return fmt.Errorf("%w: the input protects %s, but the existing ACL does not; "+
			`first protect them with setAcl, or delete them, or remove "acl" from their lines`, ErrExposure, &p.exposed)
	case p.isAllOrNothing():
		return p.checkReadable()
	}
	return nil
}

func (p *planner) checkReadable() error {
	if err := p.Incomplete(); err != nil {
		return fmt.Errorf("%w; use a login that may read them", err)
	}
	return nil
}

// checkTTLs fails if a new node needs a TTL, and the servers have none. They check that before they look at the tree.
func (p *planner) checkTTLs(ctx context.Context) error {
	if p.withTTL == nil {
		return nil
	}
	var ops client.Ops
	newCreate(p.Root, &input{Path: p.withTTL.Path, TTLMs: p.withTTL.TTLMs}).AddTo(&ops)
	refusal, err := rehearse(ctx, p.Client, &ops)
	if errors.Is(cmp.Or(err, refusal), wire.ErrUnimplemented) {
		return p.withTTL.wrapError(unusableError("it has a TTL, but these servers have TTLs turned off; turn on extended_types " +
			"(extendedTypesEnabled in ZooKeeper), or make such znodes permanent with: jq -c 'del(.ttl_ms)'"))
	}
	return err
}

// checkCounters fails if a counter that the input states cannot be raised, or if too many steps are guessed.
func (p *planner) checkCounters(ctx context.Context) error {
	relative := func(full string) string {
		return cmp.Or(strings.TrimPrefix(full, strings.TrimSuffix(p.Root, "/")), "/")
	}
	low, err := p.Counters.findLow(ctx, p.Client, func(parent string) int64 { return p.outline.createsBelow(relative(parent)) })
	if err != nil {
		return err
	}
	if err := p.Counters.checkGuesses(low); err != nil {
		return err
	}
	err = parallel.UntilError(len(low), concurrencyMax, func(i int) (err error) {
		if l := low[i]; l.err == nil && l.exists {
			l.err, err = tryStep(ctx, p.Client, l.parent)
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, l := range low {
		if l.err == nil {
			p.markParent(relative(l.parent))
			p.counters = append(p.counters, l)
		}
	}
	return p.judgeCounters(slices.DeleteFunc(low, func(l *lowCounter) bool { return l.err == nil }))
}

// judgeCounters returns an error if the input states one of the counters that cannot be raised. The others are only
// guessed from names that may not be sequential, so it announces and forgets them.
func (im *Import) judgeCounters(failed []*lowCounter) error {
	const waiver = "; to import without the counters, run 'zabkeeper import' with --counter-steps 0"
	if i := slices.IndexFunc(failed, func(l *lowCounter) bool { return l.stated }); i >= 0 {
		return fmt.Errorf("%w"+waiver, failed[i].failure())
	}
	if im.Announce == nil { // Counters.Raise reports them
		return nil
	}
	for _, l := range failed {
		im.Announce(l.failure().Error() + waiver)
		delete(im.Counters.next, l.parent)
	}
	return nil
}

// prepareGrants finds out which new parents need a temporary entry, and which existing ones still have one.
func (p *planner) prepareGrants(ctx context.Context) error {
	byPath := func(a, b parent) int { return cmp.Compare(a.path, b.path) }
	if err := p.grants.prepare(ctx, p.Client, slices.SortedFunc(maps.Values(p.newParents), byPath)); err != nil {
		return err
	}
	if p.grants.second != nil && p.forCreator != nil { // the node would belong to the temporary login
		return p.forCreator.wrapError(fmt.Errorf("%w: the scheme auth needs a login; log in with --auth", errortext.InWords(client.ErrInvalidACL)))
	}
	p.Counters.session = p.grants.second
	for _, l := range p.leftovers {
		wanted := parent{path: join(p.Root, l.node.Path), acl: l.node.acl}
		if p.outline.get(l.node.Path).has(getsChildren) || p.Counters.next[wanted.path] > 0 {
			var err error
			if l.current, err = p.grants.adopt(ctx, p.Client, wanted, l.current); err != nil {
				return err
			}
		}
		if !fulfills(l.current, wanted.acl) {
			p.otherACLs.Add(wanted.path)
		}
	}
	return nil
}

// requestBytes returns the length of the change's operation in a transaction, without a chroot.
func (c *Change) requestBytes() int {
	const header, integer = 9, 4 // each text has an integer for its length
	total := header + integer + len(c.Path) + integer
	if !c.Delete {
		total += integer + len(c.After)
	}
	if c.TTLMs != 0 {
		total += 2 * integer
	}
	if c.Create {
		total += integer
		for _, entry := range c.acl {
			total += 3*integer + len(entry.ID.Scheme) + len(entry.ID.ID)
		}
	}
	return total
}

// Changes calls fn with up to a few hundred changes at a time: first for the nodes that are missing or have other data,
// in the order of the input, and then for the deletions.
func (p *Plan) Changes(fn func([]*Change) error) error {
	var batch []*Change
	size := 0
	add := func(changes ...*Change) error {
		var err error
		for _, c := range changes {
			size += c.requestBytes() + len(c.Before)
		}
		batch = append(batch, changes...)
		if len(batch) >= batchNodesMax || size >= batchBytesMax {
			err = fn(batch)
			batch, size = nil, 0
		}
		return err
	}
	if err := p.changes.forEach(func(c *Change) error { return add(p.withRepeat(c)...) }); err != nil {
		return err
	}
	for _, c := range p.deletions {
		if err := add(c); err != nil {
			return err
		}
	}
	if len(batch) == 0 {
		return nil
	}
	return fn(batch)
}

// withRepeat returns the changes that take the place of c if a later line has the same path.
func (p *Plan) withRepeat(c *Change) (changes []*Change) {
	last := p.repeats[c.node.Path]
	if last == nil {
		return []*Change{c}
	}
	stored := client.Result{Data: c.Before, Stat: client.Stat{Version: c.Version}}
	if c.Create {
		changes, stored.Data = []*Change{c}, c.After
	}
	if update, _ := compareData(p.im.Root, last, &stored); update != nil { // only a failed read causes an error
		changes = append(changes, update)
	}
	return changes
}

// HasUpdates reports whether an existing node has other data.
func (p *Plan) HasUpdates() bool { return p.hasUpdates || len(p.repeats) > 0 }

// fits reports whether one transaction may have space for all changes. An import that only adds nodes gains little from
// a long transaction, so it keeps to the size of a batch.
func (p *Plan) fits() bool {
	if p.im.isAllOrNothing() {
		return p.requestBytes <= wire.FrameBytesMax
	}
	return p.requestBytes <= batchBytesMax
}
