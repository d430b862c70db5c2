package shell

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

// parentACLsAgeMax is how long a script relies on the parents' ACLs that it has read. No watch reports
// the change of an ACL, and a pipe may stay busy for days.
const parentACLsAgeMax = time.Second

// parentACLs keeps the ACLs of parents from one line of a script to the next.
type parentACLs struct {
	chooser *defaultacl.Chooser // nil before the first create of a session
	since   time.Time           // when the chooser was made
}

func (p *parentACLs) of(zk *client.Client, now time.Time) *defaultacl.Chooser {
	if p.chooser == nil || now.Sub(p.since) > parentACLsAgeMax {
		p.chooser, p.since = defaultacl.New(zk, defaultacl.ForData), now
	}
	return p.chooser
}

// forgetChanged drops what a command may have made untrue. The method sh.create does that for create and put.
func (p *parentACLs) forgetChanged(c *command, in *input) {
	switch {
	case p.chooser == nil, !c.mutates:
	case c.name == "create", c.name == "put", c.name == "set", c.name == "append":
	case c.paths == 0: // such as multi and addauth
		p.chooser = nil
	default:
		for _, path := range in.args[:min(c.paths, len(in.args))] {
			p.chooser.Forget(path)
		}
	}
}

// create creates a znode. Without an ACL in the options, it takes that of its nearest parent, except
// in zkCli.sh.
func (sh *shell) create(ctx context.Context, path string, data []byte, o client.CreateOptions) (created string, stat client.Stat, err error) {
	if sh.link.active {
		return sh.client.Create2(ctx, path, data, o)
	}
	chooser, hasOwnACL := sh.parentACLs.of(sh.client, time.Now()), o.ACL != nil
	defer func() {
		if hasOwnACL || errors.Is(err, client.ErrNoNode) {
			chooser.Forget(path)
		}
	}()
	if !hasOwnACL {
		o.ACL, err = chooser.For(ctx, path)
		if op, ok := errors.AsType[*client.OpError](err); ok { // name the user's znode, and not the parent
			err = &client.OpError{Op: "create", Path: path, Err: op.Err}
		}
		if err != nil {
			return "", client.Stat{}, err
		}
	}
	return sh.createWithParents(ctx, chooser, path, data, o)
}

// createWithParents also works with ZooKeeper, which cannot create parents in the same request. The
// client library would leave them open there.
func (sh *shell) createWithParents(ctx context.Context, chooser *defaultacl.Chooser, path string, data []byte, o client.CreateOptions) (string, client.Stat, error) {
	for {
		created, stat, err := sh.client.Create2(ctx, path, data, o)
		if !errors.Is(err, client.ErrUnsupported) || !o.Parents {
			return created, stat, err
		}
		alone := o
		alone.Parents = false
		created, stat, err = sh.client.Create2(ctx, path, data, alone)
		if !errors.Is(err, client.ErrNoNode) || path == "/" {
			return created, stat, err
		}
		acl, err := chooser.For(ctx, path)
		if _, refused := errors.AsType[*defaultacl.RefusalError](err); refused && o.ACL != nil {
			acl, err = o.ACL, nil
		}
		if err == nil {
			_, _, err = sh.createWithParents(ctx, chooser, zpath.ParentOrRoot(path), nil, client.CreateOptions{ACL: acl, Parents: true})
		}
		if err != nil && !errors.Is(err, client.ErrNodeExists) {
			return "", client.Stat{}, err
		}
	}
}

// adviseACL adds to a refusal of the default ACL how to give another one.
func adviseACL(err error, how string) error {
	if _, refused := errors.AsType[*defaultacl.RefusalError](err); !refused {
		return err
	}
	return fmt.Errorf("%w; %s: auth::cdrwa admits only your login, and world:anyone:cdrwa everyone", err, how)
}
