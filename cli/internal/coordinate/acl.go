package coordinate

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

// aclFlag is the ACL of the znodes that a command creates, or nil if the user has given none.
type aclFlag []client.ACL

func (f *aclFlag) addTo(cmd *cobra.Command, byDefault string) {
	cmd.Flags().Var(f, "acl", "protect the znodes that it creates, for example with auth::cdrwa (default: "+byDefault+")")
	// An error of Set would be printed with the flag's value, and so with the password.
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if err := defaultacl.CheckWritten(*f); err != nil {
			return fmt.Errorf("--acl: %w", err)
		}
		return nil
	}
}

func (f *aclFlag) Set(text string) (err error) {
	*f, err = client.ParseACL(text)
	return err
}

func (f *aclFlag) String() string {
	var entries []string
	for _, entry := range *f {
		entries = append(entries, entry.String())
	}
	return strings.Join(entries, ",")
}

func (f *aclFlag) Type() string { return "ACL" }

// dialWithACL opens a session whose znodes get the flag's ACL. Without one, they get the ACL that 'inherited' returns, if any.
func (f *aclFlag) dialWithACL(dial func([]client.ACL) (*client.Client, error),
	inherited func(*client.Client) ([]client.ACL, error),
) (*client.Client, error) {
	c, err := dial(*f)
	if err != nil || *f != nil {
		return c, err
	}
	acl, err := inherited(c)
	if err == nil && acl == nil {
		return c, nil
	}
	// Recipes take the ACL from the options of their client, so that takes a new one.
	remote.Close(c)
	if err != nil {
		return nil, err
	}
	return dial(acl)
}

// defaultACL returns the ACL of a participant's znodes and of the folders that it creates, or nil if
// they are open.
func (l *lockedCommand) defaultACL(ctx context.Context, c *client.Client) ([]client.ACL, error) {
	chooser := defaultacl.New(c, defaultacl.ForFolder)
	acl, err := chooser.For(ctx, path.Join(l.path, "participant"))
	if l.flags.semaphore && acl == nil && err == nil { // its queue is a second folder, beside the path
		acl, err = chooser.For(ctx, l.path+"-__lock__/participant")
	}
	if op, ok := errors.AsType[*client.OpError](err); ok {
		return nil, &client.OpError{Op: "create a participant of", Path: l.path, Err: op.Err}
	}
	refusal, refused := errors.AsType[*defaultacl.RefusalError](err)
	switch {
	case !refused:
		return acl, err
	// No folder is missing, and the lock's own ACL says who may list and delete participants. They only
	// have to read each other's znodes. A semaphore may lack the folder of its queue.
	case refusal.Parent == path.Join(c.Chroot(), l.path) && !l.flags.semaphore:
		return client.ReadACL(), nil
	}
	return nil, askForACL(err)
}

// roomACL returns the ACL of a chat room's new znodes, or nil if they are open.
func roomACL(ctx context.Context, c *client.Client, room string) ([]client.ACL, error) {
	chooser := defaultacl.New(c, defaultacl.ForFolder)
	roomPath := path.Join(recipes.RoomsPath, room)
	acl, err := chooser.For(ctx, roomPath+"/messages/message")
	if errors.Is(err, client.ErrNoAuth) { // someone who may only read the messages still has to join
		acl, err = chooser.For(ctx, roomPath+"/members/member")
	}
	if op, ok := errors.AsType[*client.OpError](err); ok { // its path is only that of a trial
		return nil, &client.OpError{Op: "join", Path: roomPath, Err: op.Err}
	}
	if _, refused := errors.AsType[*defaultacl.RefusalError](err); refused {
		return nil, askForACL(err)
	}
	return acl, err
}

// protectRooms creates the parent of all rooms if it belongs below a protected znode, where the recipe would create it open.
// Later rooms inherit its ACL, so that never comes from one room's --acl.
func protectRooms(ctx context.Context, c *client.Client) error {
	_, exists, err := c.Exists(ctx, recipes.RoomsPath)
	if exists || errors.Is(err, client.ErrNoAuth) { // only a znode that exists can be unreadable
		return nil
	}
	if err != nil {
		return err
	}
	acl, err := defaultacl.New(c, defaultacl.ForFolder).For(ctx, recipes.RoomsPath)
	if _, refused := errors.AsType[*defaultacl.RefusalError](err); refused {
		return fmt.Errorf("%w; first create %s, with an ACL that admits all who may open a room",
			err, path.Join(c.Chroot(), recipes.RoomsPath))
	}
	if acl == nil {
		return err
	}
	create := func(znode string) error {
		if _, err := c.Create(ctx, znode, nil, client.CreateOptions{ACL: acl}); !errors.Is(err, client.ErrNodeExists) {
			return err
		}
		return nil
	}
	if err := create(recipes.RoomsPath); !errors.Is(err, client.ErrNoNode) {
		return err
	}
	// With ZooKeeper, CreateOptions.Parents would give the missing chroot the session's ACL.
	if err := create("/"); err != nil {
		return err
	}
	return create(recipes.RoomsPath)
}

func askForACL(refusal error) error {
	return fmt.Errorf("%w; give --acl: auth::cdrwa admits only your login, and world:anyone:cdrwa everyone", refusal)
}
