package coordinate

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/coordinate/room"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/client/remote"
)

func newChatCommand(env *cluster.Environment) *cobra.Command {
	var roomName, name string
	var sessionTimeout time.Duration
	var acl aclFlag
	cmd := &cobra.Command{
		Use:         "chat [--room ROOM] [--name NAME] [HOST:PORT[,HOST:PORT...][/CHROOT]]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Chat in a room that survives the failure of servers",
		Long: `Enter a chat room. You first see its whole history. All participants see the same
messages in the same order, each once, even if servers fail.

On a terminal, /who lists the participants, and /quit, Ctrl-C or Ctrl-D leaves. With
piped input, each line is a message. Messages go to standard output, and notices such
as who joins or leaves to standard error. The command ends when the input has ended
and all of its messages have been shown.

Exit status: 0 if all messages were sent, 1 if one was not, 2 for a mistake in the
command line, 3 if no server could be reached.`,
		Example: `  zabkeeper chat --room kitchen --name anna
  echo 'the build is done' | zabkeeper chat --room team --name build localhost:2181`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if name == "" {
				return errors.New("give your name with --name")
			}
			c, err := env.Cluster.Find(cluster.Address(args))
			if err != nil {
				return err
			}
			connect := func(ctx context.Context, onState func(client.StateChange), acl []client.ACL) (*client.Client, error) {
				zk, err := c.Dial(ctx, client.Options{SessionTimeout: sessionTimeout, DefaultACL: acl, OnState: onState})
				c.Patient = true // later calls retry even if all servers refuse connections
				if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
					if slow := findSlowServer(cmd.Context(), c); slow != nil {
						sessionTimeout = max(sessionTimeout, slow.RetryTimeout())
						return nil, slow
					}
				}
				if err != nil {
					return nil, console.Exit(console.StatusNoServers, err)
				}
				if err := protectRooms(ctx, zk); err != nil {
					remote.Close(zk)
					return nil, err
				}
				return zk, nil
			}
			dial := func(ctx context.Context, onState func(client.StateChange)) (*client.Client, error) {
				zk, err := acl.dialWithACL(
					func(acl []client.ACL) (*client.Client, error) { return connect(ctx, onState, acl) },
					func(zk *client.Client) ([]client.ACL, error) { return roomACL(ctx, zk, roomName) },
				)
				if err != nil && ctx.Err() != nil { // the servers did not answer in time
					err = console.Exit(console.StatusNoServers, err)
				}
				return zk, err
			}
			err = room.Visit(cmd.Context(), env.Streams, roomName, name, dial)
			if err == nil || errors.Is(err, room.ErrName) || errors.Is(err, recipes.ErrRoomName) {
				return err
			}
			if errors.Is(err, context.Canceled) { // Ctrl-C
				err = nil
			}
			return console.Exit(console.StatusFailed, err)
		},
	}
	cmd.Flags().StringVar(&roomName, "room", "lobby", "the room to enter; it is created if it does not exist")
	cmd.Flags().StringVar(&name, "name", os.Getenv("USER"), "your name in the room")
	cmd.Flags().DurationVar(&sessionTimeout, "session-timeout", client.DefaultSessionTimeout,
		"how long others still see you after your connection is lost")
	acl.addTo(cmd, "the nearest parent's, unless that is the root")
	cmd.Flag("name").DefValue = "$USER"
	flagcheck.Declare(cmd,
		flagcheck.AddressAt(0),
	)
	return cmd
}
