package coordinate

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client/remote"
)

func newElectCommand(env *cluster.Environment) *cobra.Command {
	var f lockFlags
	cmd := &cobra.Command{
		Use:   "elect [flags] PATH [--] COMMAND [ARGUMENT...]",
		Short: "Run a command on one of several machines, the elected leader",
		Long: `Stand for election at PATH, and run the command while this machine leads. When the
command ends by itself, zabkeeper stops what it has left in the background, resigns, and
exits with the command's status. The next in the queue then leads.

If the leadership is lost, the command and all that it has started get TERM, and KILL
after --grace. If no server answers, KILL comes before another leader can start, which
leaves a fifth of --session-timeout at most. The machine then stands for election again.

In the command's environment, ZABKEEPER_FENCING_TOKEN is a number that is higher for
every new leader. Unless you have set ZABKEEPER_SERVERS, it names the election's cluster.
'zabkeeper elect --list PATH' shows who leads and who is next.

Exit status: the command's own (128+N if signal N ended it), or
  123  a signal ended the election just as the leadership was lost
  125  no server could be reached
  126  the command cannot be run
  127  the command was not found`,
		Example: `  zabkeeper elect /leaders/mailer -- ./mailer --send
  zabkeeper elect --list /leaders/mailer`,
		Args: f.checkArguments,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.list {
				return listParticipants(cmd.Context(), env, &f, args, "leads")
			}
			return runLocked(cmd, env, &f, args, (*lockedCommand).whileElected)
		},
	}
	f.add(cmd)
	f.addList(cmd, "print who leads and who waits, in order")
	return cmd
}

// whileElected runs the command whenever this participant leads, until the
// command ends by itself.
func (l *lockedCommand) whileElected(ctx context.Context) error {
	l.isElection = true
	// An earlier holder process (see runLocked) has already connected, and has checked --grace.
	if l.holder.IsSuccessor() {
		l.cluster.Patient = true // retry even if all servers refuse connections
		l.graceWarned = true
	}
	defer l.catchSignals()()
	for {
		c, held, err := l.acquire(ctx)
		var unreachable *cluster.UnreachableError
		if errors.As(err, &unreachable) && l.stopSignal == nil && l.cluster.Patient {
			l.notify("%v; still trying", err)
			continue
		}
		if err != nil {
			return l.withExitStatus(err)
		}
		l.notify("elected at %s", l.path)
		status, lost, err := l.run(held, c.SessionTimeout())
		remote.Close(c)
		if !lost || l.stopSignal != nil {
			return console.Exit(status, err)
		}
		if l.holder != nil {
			return l.requestSuccessor()
		}
	}
}

// requestSuccessor ends this holder process (see runLocked) after it has lost the leadership. It asks the supervisor to
// start a new holder process, the successor, which stands for election again. If a signal has arrived in the meantime,
// it exits without a successor.
func (l *lockedCommand) requestSuccessor() error {
	select {
	case l.stopSignal = <-l.signals:
		return l.withExitStatus(nil)
	default:
		l.holder.AskForSuccessor()
		return nil
	}
}
