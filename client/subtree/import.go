package subtree

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// ErrExposure means that an import would store a protected value where everyone can read it.
var ErrExposure = errors.New("everyone could read protected values")

// Import imports one export into a tree that is protected and in use. Call Plan, then the plan's Apply, and then
// Finish, also after an error. Existing nodes keep their ACLs.
//
// A new parent whose ACL would refuse its children gets a temporary entry for the client's login. If the client has no
// login, the import continues in a second session with a random login, until Finish.
type Import struct {
	Client *client.Client
	Root   string
	// Replace also makes the changes of existing nodes.
	Replace bool
	// Prune also deletes the nodes that the input lacks, except ephemeral ones and their ancestors. Root must not be the
	// servers' root, and the input must have a node. It must also end with LastLine, unless InputIsWhole is set.
	Prune bool
	// InputIsWhole says that the input cannot have been cut off on its way, because it is a file and not a pipe.
	InputIsWhole bool
	// Atomic refuses changes that do not fit into one transaction.
	Atomic bool
	// AcceptHiddenDigests imports ACLs that have an x in place of their digests, although no password matches those.
	AcceptHiddenDigests bool
	// InheritACLs gives a new node its parent's ACL if the input does not say which ACL it has, as 'zabkeeper create'
	// does. Otherwise such a node is open.
	InheritACLs bool
	// Strict is for an input that people may have written. It refuses a path that has two lines with different content,
	// unless those are in two exports. Outside an export, it also refuses a password in place of its hash.
	Strict bool
	// CheckOrigin gets the origin of each export that has one (see FirstLineOf). Its error stops Plan. It may be nil.
	CheckOrigin func(origin string) error
	// Announce gets messages for people before the import works in batches, or leaves a counter low. It may be nil.
	Announce func(message string)
	// DryRun makes Apply only check the changes, as Rehearsal does, and makes Finish change nothing.
	DryRun   bool
	Counters Counters

	plan     *Plan
	grants   grants
	dryRun   Rehearsal
	refusals refusals

	otherACLs wording.Paths
	hidden    wording.Paths // created with an x in place of their password hashes
	passwords wording.Paths // created with a password in place of its hash
	system    wording.Paths
	inUse     wording.Paths // not pruned, because they are ephemeral or have such nodes below them
}

func (im *Import) session() *client.Client { return im.grants.session(im.Client) }

// isAllOrNothing reports whether a refusal or a concurrent change fails the import as a whole. An import that only adds
// nodes goes on instead, because running it again completes it.
func (im *Import) isAllOrNothing() bool { return im.Replace || im.Prune || im.Atomic }

func (im *Import) announce(message string) {
	if im.Announce != nil {
		im.Announce(message)
	}
}

// CompareBatches is Plan for a caller that makes the changes itself, with Apply or in a transaction, and then raises
// the Counters. It calls fn with up to a few hundred changes at a time.
func (im *Import) CompareBatches(ctx context.Context, in io.Reader, fn func([]*Change) error) error {
	p, err := im.Plan(ctx, in)
	if err != nil {
		return err
	}
	defer p.changes.close()
	return p.Changes(func(changes []*Change) error {
		if err := im.grantParents(ctx, changes); err != nil {
			return err
		}
		return fn(changes)
	})
}

// grantParents lets the client create the children of the nodes that these changes create.
func (im *Import) grantParents(ctx context.Context, changes []*Change) error {
	var creates []*Change
	var parents []parent
	for _, c := range changes {
		if c.Create && im.plan.outline.get(c.node.Path).has(getsChildren) {
			creates = append(creates, c)
			parents = append(parents, parent{path: c.Path, acl: c.acl})
		}
	}
	if err := im.grants.prepare(ctx, im.Client, parents); err != nil {
		return err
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
	if im.plan != nil {
		im.plan.changes.close()
	}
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

// Warnings returns messages for people about ACLs, nodes in /zookeeper, and nodes that were not pruned.
func (im *Import) Warnings() (all []string) {
	warn := func(format string, paths *wording.Paths) {
		if paths.Len() > 0 {
			all = append(all, fmt.Sprintf(format, paths))
		}
	}
	warn("the ACL of %s differs from that in the input, and stays as it is; setAcl changes it", &im.otherACLs)
	warn("the input has an x instead of the digests in the ACL of %s, which locks their users out; "+
		"export the originals again with a login that has the permission ADMIN, delete the imported copies, and import again", &im.hidden)
	warn("the ACL of %s has a password in place of its hash, so that user has no access; setAcl corrects it", &im.passwords)
	warn("the input puts %s into /zookeeper, which belongs to the servers, and which exports leave out", &im.system)
	warn("kept %s that the input lacks, because ephemeral nodes and their parents are never pruned", &im.inUse)
	return all
}
