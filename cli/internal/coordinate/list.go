package coordinate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// addList adds --list, with which lock and elect show the participants and run nothing.
func (f *lockFlags) addList(cmd *cobra.Command, usage string) {
	cmd.Flags().BoolVar(&f.list, "list", false, usage)
	f.output.AddTo(cmd)
	flagcheck.Declare(cmd,
		flagcheck.With("list").Reads("list output session-timeout "+flagcheck.ConnectionFlags),
		flagcheck.Without("list").Ignores("output"),
	)
}

// listParticipants prints the queue at a path. The verb describes those at its front: "holds" or "leads".
func listParticipants(ctx context.Context, env *cluster.Environment, f *lockFlags, args []string, verb string) error {
	l, err := newLockedCommand(env, f, args)
	if err != nil {
		return err
	}
	c, err := l.dial(ctx, nil)
	if err != nil {
		return l.withExitStatus(err)
	}
	defer remote.Close(c)
	participants, err := readParticipants(ctx, c, l.path)
	if err != nil {
		return l.withExitStatus(err)
	}
	if f.output != console.Text {
		rows := make([]any, len(participants))
		for i, p := range participants {
			if rows[i] = p; verb == "leads" {
				rows[i] = candidate(p)
			}
		}
		return f.output.Write(env.Stdout, rows)
	}
	if len(participants) == 0 {
		_, _ = fmt.Fprintf(env.Stderr, "%s has no participants\n", l.path)
	}
	for _, p := range participants {
		state := "waits"
		if p.IsFirst {
			state = verb
		}
		_, _ = fmt.Fprintln(env.Stdout, wording.PrintableLine(p.Name), state)
	}
	return nil
}

// participant is an entry in the queue of a lock.
type participant struct {
	Name    string `json:"name"`
	IsFirst bool   `json:"holds"` // it waits for no other
}

// candidate is a participant with the JSON of elect.
type candidate struct {
	Name    string `json:"name"`
	IsFirst bool   `json:"leads"`
}

// namesAtOnce is how many participants' names are read concurrently.
const namesAtOnce = 64

// readParticipants leaves out those who leave the queue meanwhile.
func readParticipants(ctx context.Context, c *client.Client, dir string) ([]participant, error) {
	holders, waiters, err := recipes.Participants(ctx, c, dir)
	if err != nil {
		return nil, err
	}
	znodes := slices.Concat(holders, waiters)
	read := make([]*participant, len(znodes))
	err = parallel.UntilError(len(znodes), namesAtOnce, func(i int) error {
		name, _, err := c.Get(ctx, znodes[i])
		if errors.Is(err, client.ErrNoNode) {
			return nil
		}
		// Not every library stores a name in the znode.
		read[i] = &participant{cmp.Or(string(name), path.Base(znodes[i])), i < len(holders)}
		return err
	})
	var present []participant
	for _, p := range read {
		if p != nil {
			present = append(present, *p)
		}
	}
	return present, err
}
