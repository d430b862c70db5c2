package subtree

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// ErrExposure means that an import would store a protected value where everyone can read it.
var ErrExposure = errors.New("everyone could read protected values")

// Import imports one export into a tree that is protected and in use. Call CompareBatches, and make its changes with
// Apply or in a transaction. Then raise the Counters, and call Finish, also after an error. Existing nodes keep their
// ACLs.
//
// A new parent whose ACL would refuse its children gets a temporary entry for the client's login. If the client has no
// login, the import continues in a second session with a random login, until Finish.
type Import struct {
	Client *client.Client
	Root   string
	// Replace says that the caller also makes the changes of existing nodes.
	Replace bool
	// DryRun makes Apply only check the changes, as Rehearsal does, and makes Finish change nothing.
	DryRun   bool
	Counters Counters
	// Opening is never called.
	//
	// Deprecated: An import no longer gives permissions to everyone.
	Opening func(path string)

	pool *parallel.Pool
	// hasMultiRead is set only if the server is zabkeeper. ZooKeeper's version is unknown, and before 3.6 it hangs up
	// on a MultiRead.
	hasMultiRead bool

	parents    map[string]bool // the input's paths that have children; nil until the method survey has run
	grants     grants
	forCreator *input // the first new node whose ACL has the scheme auth
	dryRun     Rehearsal
	refusals   refusals

	otherACLs wording.Paths
	hidden    wording.Paths // created with an x in place of their password hashes
	system    wording.Paths
}

func (im *Import) session() *client.Client { return im.grants.session(im.Client) }

// CompareBatches reads exported nodes, and calls fn with up to a few hundred of those that are missing or have other
// data. It goes on after a node that the client may not read. With Replace, it first reads the whole input. If a
// protected value would be stored where everyone can read it, it returns ErrExposure before any call of fn.
func (im *Import) CompareBatches(ctx context.Context, in io.Reader, fn func([]*Change) error) error {
	r := newReader(in)
	defer r.close()
	im.pool = parallel.NewPool(concurrencyMax)
	defer im.pool.Close()
	extensions, err := im.Client.Extensions(ctx)
	if err != nil {
		return err
	}
	im.hasMultiRead = extensions != 0
	return forEachBatch(r, fn, func(batch []*input) ([]*Change, error) {
		// An export without ACLs needs no survey. It is streamed, so that both ends of a pipe work at the same time.
		if im.parents == nil && (im.Replace || slices.ContainsFunc(batch, (*input).hasACL)) {
			if err := im.survey(ctx, batch, r); err != nil {
				return nil, err
			}
		}
		for _, n := range batch {
			im.Counters.record(im.Root, &n.Node)
		}
		return im.compareBatch(ctx, batch)
	})
}

// survey reads ahead, to learn which nodes get children, and which values would be exposed.
func (im *Import) survey(ctx context.Context, first []*input, r *reader) error {
	im.parents = map[string]bool{}
	var exposed wording.Paths
	inspect := func(batch []*input) error {
		var protected []*input
		for _, n := range batch {
			im.parents[path.Dir(n.Path)] = true
			if im.Replace && n.isProtectedValue() {
				protected = append(protected, n)
			}
		}
		exposes := make([]bool, len(protected))
		err := parallel.UntilError(len(protected), concurrencyMax, func(i int) (err error) {
			exposes[i], err = im.wouldExpose(ctx, protected[i])
			return err
		})
		for i, n := range protected {
			if exposes[i] {
				exposed.Add(join(im.Root, n.Path))
			}
		}
		return err
	}
	if err := inspect(first); err != nil {
		return err
	}
	if err := r.lookAhead(!slices.ContainsFunc(first, (*input).hasACL), inspect); err != nil || exposed.Len() == 0 {
		return err
	}
	return fmt.Errorf("nothing was changed, because %w", exposureError(&exposed))
}

// wouldExpose reports whether a protected value would replace other data that everyone can read.
func (im *Import) wouldExpose(ctx context.Context, n *input) (bool, error) {
	acl, _, err := readACL(ctx, im.session(), join(im.Root, n.Path))
	var c *Change
	if err == nil && everyoneCanRead(acl) {
		c, err = compare(ctx, im.session(), im.Root, n)
	}
	if errors.Is(err, client.ErrNoNode) || errors.Is(err, client.ErrNoAuth) || errors.Is(err, client.ErrBadArguments) {
		return false, nil // the comparison deals with these
	}
	return c != nil && !c.Create, err
}

func exposureError(paths *wording.Paths) error {
	return fmt.Errorf("%w: the input protects %s, but the existing ACL does not; "+
		`first protect them with setAcl, or delete them, or remove "acl" from their lines`, ErrExposure, paths)
}

// compareBatch returns the changes up to the first error.
func (im *Import) compareBatch(ctx context.Context, batch []*input) (changes []*Change, stopErr error) {
	found := im.compareNodes(ctx, batch)
	for i, n := range batch {
		c := found[i]
		if errors.Is(c.err, client.ErrNoAuth) {
			im.refusals.paths.Add(join(im.Root, n.Path))
			continue
		}
		if c.err == nil {
			c.err = im.judge(ctx, n, c)
		}
		if c.err != nil {
			stopErr = n.wrapError(c.err)
			break
		}
		if c.change != nil {
			changes = append(changes, c.change)
		}
	}
	if err := im.grantParents(ctx, changes); err != nil {
		return nil, err
	}
	return changes, stopErr
}

// judge records the warnings about a node, or returns an error if the node must not be imported.
func (im *Import) judge(ctx context.Context, n *input, c comparison) error {
	full := join(im.Root, n.Path)
	if c.change != nil && within(realPath(im.Client, full), systemPath) && realPath(im.Client, im.Root) == "/" {
		im.system.Add(full)
	}
	if c.acl == nil {
		if hidesDigests(c.change.acl) {
			im.hidden.Add(full)
		}
		return nil
	}
	wanted, err := n.parseACL()
	if err != nil { // an invalid ACL matters only for a node that must be created
		im.otherACLs.Add(full)
		return nil //nolint:nilerr // see above
	}
	if im.Replace && c.change != nil && n.isProtectedValue() && everyoneCanRead(c.acl) { // the ACL was opened since the survey
		var exposed wording.Paths
		exposed.Add(full)
		return exposureError(&exposed)
	}
	if sameACL(c.acl, wanted) {
		return nil
	}
	if im.parents[n.Path] {
		if c.acl, err = im.grants.adopt(ctx, im.Client, parent{path: full, acl: wanted}, c.acl); err != nil {
			return err
		}
	}
	if !sameACL(c.acl, wanted) {
		im.otherACLs.Add(full)
	}
	return nil
}

// grantParents lets the client create the children of the nodes that these changes create.
func (im *Import) grantParents(ctx context.Context, changes []*Change) error {
	var creates []*Change
	var parents []parent
	for _, c := range changes {
		if c.Create && im.parents[c.node.Path] {
			creates = append(creates, c)
			parents = append(parents, parent{path: c.Path, acl: c.acl})
		}
		if im.forCreator == nil && namesCreator(c.acl) {
			im.forCreator = c.node
		}
	}
	if err := im.grants.prepare(ctx, im.Client, parents); err != nil {
		return err
	}
	if im.grants.second != nil && im.forCreator != nil { // the node would belong to the temporary login
		return im.forCreator.wrapError(fmt.Errorf("%w: the scheme auth needs a login; log in with --auth", client.ErrInvalidACL))
	}
	im.Counters.session = im.grants.second
	for _, c := range changes {
		c.session = im.grants.second
	}
	for i, c := range creates {
		c.acl = im.grants.initialACL(parents[i])
	}
	return nil
}

// Finish removes the permissions that the import has given itself to create children, and ends its
// second session. After ctx has ended, it goes on as long as the servers answer within five seconds.
func (im *Import) Finish(ctx context.Context) error {
	im.Counters.session = nil
	defer im.grants.close(ctx, im.Client)
	if im.DryRun {
		return nil
	}
	return im.grants.revoke(ctx, im.Client)
}

// Incomplete returns an ErrNoAuth that names the nodes that were left out, or nil if none were.
func (im *Import) Incomplete() error {
	if im.refusals.paths.Len() == 0 {
		return nil
	}
	return &incompleteError{&im.refusals.paths}
}

type incompleteError struct{ paths *wording.Paths }

func (e *incompleteError) Error() string { return "permission denied for " + e.paths.String() }

func (*incompleteError) Unwrap() error { return client.ErrNoAuth }

// Warnings returns messages for people about ACLs, and about nodes in /zookeeper.
func (im *Import) Warnings() (all []string) {
	warn := func(format string, paths *wording.Paths) {
		if paths.Len() > 0 {
			all = append(all, fmt.Sprintf(format, paths))
		}
	}
	warn("the ACL of %s differs from that in the input, and stays as it is; setAcl changes it", &im.otherACLs)
	warn("the input has an x instead of the digests in the ACL of %s, which locks their users out; "+
		"export the originals again with a login that has the permission ADMIN, delete the imported copies, and import again", &im.hidden)
	warn("the input puts %s into /zookeeper, which belongs to the servers, and which exports leave out", &im.system)
	return all
}
