package coordinate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// addList adds --list, with which lock and elect show the participants and run nothing.
func (f *lockFlags) addList(cmd *cobra.Command, usage string) {
	cmd.Flags().BoolVar(&f.list, "list", false, usage)
	cmd.Flags().BoolVarP(&f.long, "long", "l", false, "with --list: add the session, when it joined the queue, and for operators its address")
	cmd.Flags().BoolVarP(&f.recursive, "recursive", "R", false, "with --list: also list the queues below PATH")
	f.output.AddTo(cmd)
	flagcheck.Declare(cmd,
		flagcheck.With("list").Reads("list long recursive output session-timeout "+flagcheck.ConnectionFlags),
		flagcheck.Without("list").Ignores("long recursive output"),
	)
}

// listParticipants prints the queue at a path, or with -R all queues in its subtree. The verb describes those at the
// front: "holds" or "leads".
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
	var participants []participant
	var omitted omissions
	if f.recursive {
		participants, err = readAllLocks(ctx, c, l.path, &omitted)
	} else {
		participants, err = readParticipants(ctx, c, l.path)
	}
	if err != nil {
		return l.withExitStatus(err)
	}
	if f.long || f.output != console.Text {
		addAddresses(ctx, l.cluster, c, participants)
	}
	incomplete := omitted.err()
	if f.output == console.Text && len(participants) == 0 && incomplete == nil {
		_, _ = fmt.Fprintf(env.Stderr, "%s has no participants\n", l.path)
	}
	if err := f.printParticipants(env.Stdout, participants, verb); err != nil || incomplete == nil {
		return err
	}
	return console.Exit(statusLockError, incomplete)
}

// omissions are what the list of a subtree leaves out.
type omissions struct {
	denied        wording.Paths
	curatorLeases wording.Paths
}

// err returns nil if nothing was left out.
func (o *omissions) err() error {
	var reasons []string
	if o.denied.Len() > 0 {
		reasons = append(reasons, fmt.Sprintf("no permission to read %s, and what is below", &o.denied))
	}
	if o.curatorLeases.Len() > 0 {
		reasons = append(reasons, fmt.Sprintf("the leases of Curator's semaphores do not show who holds and who waits: %s", &o.curatorLeases))
	}
	if reasons == nil {
		return nil
	}
	return errors.New("incomplete: " + strings.Join(reasons, "; "))
}

func (f *lockFlags) printParticipants(out io.Writer, participants []participant, verb string) error {
	if f.output != console.Text {
		rows := make([]any, len(participants))
		for i, p := range participants {
			if rows[i] = p; verb == "leads" {
				rows[i] = candidate(p)
			}
		}
		return f.output.Write(out, rows)
	}
	var lines []string
	for _, p := range participants {
		cells := []string{p.Name, "waits"}
		if p.IsFirst {
			cells[1] = verb
		}
		if f.recursive {
			cells = slices.Insert(cells, 0, p.Path)
		}
		separator := " "
		if f.long {
			cells, separator = append(cells, p.Session, p.Joined, cmp.Or(p.Address, "-")), "\t"
		}
		for i := range cells {
			cells[i] = wording.PrintableLine(cells[i])
		}
		lines = append(lines, strings.Join(cells, separator))
	}
	if f.long && lines != nil {
		heading := "NAME\tSTATE\tSESSION\tJOINED\tADDRESS"
		if f.recursive {
			heading = "PATH\t" + heading
		}
		lines = console.Table(slices.Insert(lines, 0, heading))
	}
	for _, line := range lines {
		_, _ = fmt.Fprintln(out, line) // package cli reports a failed write
	}
	return nil
}

// participant is an entry in the queue of a lock.
type participant struct {
	Name    string `json:"name"`
	IsFirst bool   `json:"holds"` // it waits for no other
	details
}

// candidate is a participant with the JSON of elect.
type candidate struct {
	Name    string `json:"name"`
	IsFirst bool   `json:"leads"`
	details
}

// details lead to the client of a participant.
type details struct {
	Path    string `json:"path,omitempty"` // of the lock; only with -R
	Session string `json:"session"`
	Joined  string `json:"joined"`            // when its znode was created
	Address string `json:"address,omitempty"` // only for operators

	znode string
	owner uint64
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
		name, stat, err := c.Get(ctx, znodes[i])
		if errors.Is(err, client.ErrNoNode) {
			return nil
		}
		// Not every library stores a name in the znode.
		read[i] = &participant{Name: cmp.Or(string(name), path.Base(znodes[i])), IsFirst: i < len(holders),
			Session: fmt.Sprintf("0x%x", uint64(stat.EphemeralOwner)),
			Joined:  time.UnixMilli(stat.Ctime).Format(wording.WholeTime),
			znode:   znodes[i],
			owner:   uint64(stat.EphemeralOwner)}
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

// locksAtOnce is how many locks are read concurrently.
const locksAtOnce = 64

// readAllLocks returns the participants of every lock in a subtree, and notes what it leaves out. A path
// is a lock if it has an ephemeral child with a name that a known library uses, because the members of a service are
// ephemeral and sequential too.
func readAllLocks(ctx context.Context, c *client.Client, root string, omitted *omissions) (all []participant, _ error) {
	isLock := map[string]bool{}
	err := remote.Walk(ctx, c, root, remote.Scope{}, func(n *remote.Node) error {
		switch {
		case n.Denied:
			omitted.denied.Add(n.Path)
		case n.Depth == 0 || n.Stat.EphemeralOwner == 0:
		case recipes.IsCuratorLease(n.Path):
			omitted.curatorLeases.Add(n.Path)
		case recipes.HasKnownName(path.Base(n.Path)):
			isLock[path.Dir(n.Path)] = true
		}
		return nil
	})
	if err != nil && !errors.Is(err, client.ErrNoNode) {
		return nil, err
	}
	dirs := slices.Sorted(maps.Keys(isLock))
	queues, failures := make([][]participant, len(dirs)), make([]error, len(dirs))
	err = parallel.UntilError(len(dirs), locksAtOnce, func(i int) error {
		if queues[i], failures[i] = readParticipants(ctx, c, dirs[i]); errors.Is(failures[i], client.ErrNoAuth) {
			return nil
		}
		return failures[i]
	})
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{} // a semaphore has two folders, and each leads to all its participants
	for i, queue := range queues {
		if failures[i] != nil {
			omitted.denied.Add(dirs[i])
			continue
		}
		for _, p := range queue {
			if p.Path = dirs[i]; !seen[p.znode] {
				all = append(all, p)
			}
			seen[p.znode] = true
		}
	}
	return all, nil
}

// lookupsAtOnce is how many requests for addresses run concurrently. Each takes a connection.
const lookupsAtOnce = 8

// addAddresses adds the address of each participant's client, if the user is an operator.
func addAddresses(ctx context.Context, servers *cluster.Cluster, c *client.Client, participants []participant) {
	// A server without extensions is a ZooKeeper. Do not ask it, because it would log an error.
	if extensions, err := c.Extensions(ctx); err != nil || extensions == 0 {
		return
	}
	bySession := map[uint64][]*participant{}
	for i, p := range participants {
		bySession[p.owner] = append(bySession[p.owner], &participants[i])
	}
	batches := slices.Collect(slices.Chunk(slices.Collect(maps.Keys(bySession)), top.SessionsMax))
	// The list is of use without addresses. 'zabkeeper top owner' would show the reason for a failure.
	_ = parallel.UntilError(len(batches), lookupsAtOnce, func(i int) error {
		a, err := servers.Top(ctx, top.Request{Op: top.OpAddresses, Sessions: batches[i], Quiet: true})
		if err != nil {
			return err
		}
		for _, session := range batches[i] {
			for _, p := range bySession[session] {
				p.Address = a.Addresses[session]
			}
		}
		return nil
	})
}
