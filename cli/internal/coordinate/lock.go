package coordinate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/coordinate/sessionholder"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/usershell"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/internal/system/gctune"
	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// The exit statuses of lock and elect, in addition to the command's own. All but the
// first mean the same as in timeout(1) and env(1).
const (
	statusLost      = 123 // the lock was lost, and the command was stopped
	statusTaken     = 124 // the lock was not free (--try or --timeout)
	statusLockError = 125 // the lock could not be requested or listed
)

// lockFlags has the flags that lock and elect share, and those of lock alone.
type lockFlags struct {
	name           string
	sessionTimeout time.Duration
	grace          time.Duration
	graceGiven     func() bool
	leaveRunning   bool
	acl            aclFlag
	list           bool
	long           bool
	recursive      bool
	output         console.Format

	try       bool
	timeout   time.Duration
	read      bool
	semaphore bool
	leases    int
}

func (f *lockFlags) add(cmd *cobra.Command) {
	// A holder process skips the check of its flags, because its supervisor has already printed the warnings.
	if sessionholder.IsCurrent() {
		flagcheck.Skip(cmd)
	}
	flags := cmd.Flags()
	flags.SetInterspersed(false) // what follows PATH belongs to the command
	flags.StringVar(&f.name, "name", defaultName(os.Getpid()), "name of this participant, for the others")
	flags.Lookup("name").DefValue = "HOST:PROCESS"
	flags.DurationVar(&f.sessionTimeout, "session-timeout", client.DefaultSessionTimeout,
		"how long others have to wait if this machine fails")
	flags.DurationVar(&f.grace, "grace", 5*time.Second, "longest time between TERM and KILL when the command must end")
	f.graceGiven = func() bool { return flags.Changed("grace") }
	flags.BoolVar(&f.leaveRunning, "leave-running", false, "let what the command leaves in the background, such as a daemon, run on without the lock")
	f.acl.addTo(cmd, "the nearest parent's, unless that is the root")
	flags.Bool("curator", true, "make Curator's recipes wait, which is the default") // the manual promises that it is accepted
	_ = flags.MarkHidden("curator")                                                  // the flag exists
}

func defaultName(pid int) string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return fmt.Sprintf("%s:%d", host, pid)
}

func newLockCommand(env *cluster.Environment) *cobra.Command {
	var f lockFlags
	cmd := &cobra.Command{
		Use:   "lock [flags] PATH [--] COMMAND [ARGUMENT...]",
		Short: "Run a command while holding a lock",
		Long: `Wait for the lock at PATH, run the command while holding it, then release it for the
next in the queue. Standard error shows how many are ahead.
'zabkeeper lock --list PATH' shows who holds the lock and who waits.

In the command's environment, ZABKEEPER_FENCING_TOKEN is a number that is higher for
every new holder. Whatever the command writes to should refuse a lower number than it
has seen before: nothing else can stop a command that was paused for longer than the
session timeout. Unless you have set ZABKEEPER_SERVERS, it names the lock's cluster, so
that zabkeeper's commands use it too. If yours differs, they must name a cluster.

If the lock is lost, the command and all that it has started get TERM, and KILL after
--grace. If no server answers, KILL comes before another holder can start, which leaves a
fifth of --session-timeout at most. If the command is terminated, its programs are
ended in the same way before the lock is released. If it exits by itself, the lock is
held until all that it has left in the background has ended, except for daemons that have
called setsid and closed the inherited files. A command that is suspended with Ctrl-Z
keeps the lock.

Exit status: the command's own (128+N if signal N ended it), or
  123  the lock was lost, and the command was stopped
  124  the lock is taken (--try), or was not free in time (--timeout)
  125  no server could be reached, or the lock could not be requested or listed
  126  the command cannot be run
  127  the command was not found`,
		Example: `  zabkeeper lock /locks/backup -- ./backup.sh
  zabkeeper lock --try --server n1:2181,n2:2181,n3:2181 /locks/backup -- ./backup.sh
  zabkeeper lock --read /locks/table -- ./report.sh
  zabkeeper lock -n 3 /locks/downloads -- curl -O https://example.org/file
  zabkeeper lock --list /locks/backup
  zabkeeper lock --list -l -R /locks`,
		Args: f.checkArguments,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.list {
				return listParticipants(cmd.Context(), env, &f, args, "holds")
			}
			f.semaphore = cmd.Flags().Changed("leases")
			if f.leases < 1 {
				return fmt.Errorf("-n must be at least 1, not %d", f.leases)
			}
			return runLocked(cmd, env, &f, args, (*lockedCommand).runOnce)
		},
	}
	f.add(cmd)
	f.addList(cmd, "print who holds the lock and who waits, in order")
	cmd.Flags().BoolVar(&f.try, "try", false, "give up at once if the lock is taken")
	cmd.Flags().DurationVar(&f.timeout, "timeout", 0,
		"give up if the lock is not free within this time (default, 0 or less: wait forever)")
	cmd.Flags().BoolVar(&f.read, "read", false, "share the lock with other readers")
	cmd.Flags().IntVarP(&f.leases, "leases", "n", 1, "let this many hold it at a time, as a semaphore")
	cmd.MarkFlagsMutuallyExclusive("try", "timeout")
	cmd.MarkFlagsMutuallyExclusive("curator", "leases")
	cmd.MarkFlagsMutuallyExclusive("read", "leases")
	return cmd
}

func (f *lockFlags) checkArguments(_ *cobra.Command, args []string) error {
	if f.list {
		if len(args) != 1 {
			return errors.New("--list needs a PATH and nothing after it; put flags before the PATH")
		}
		return nil
	}
	if len(withoutDashes(args)) < 2 {
		return errors.New("give a PATH and a COMMAND")
	}
	if args[1] != "--" && strings.HasPrefix(args[1], "-") {
		return fmt.Errorf("%s comes after the PATH, where the COMMAND begins; put flags before the PATH", args[1])
	}
	return nil
}

// withoutDashes drops the "--" that may come between path and command.
func withoutDashes(args []string) []string {
	if len(args) > 1 && args[1] == "--" {
		return append(args[:1:1], args[2:]...)
	}
	return args
}

// runLocked calls the function 'run' in this process, unless job control (Ctrl-Z) could stop the process. In that case
// this process only supervises a copy of itself, the holder process, which calls the function and holds the lock. See
// package sessionholder.
func runLocked(cmd *cobra.Command, env *cluster.Environment, f *lockFlags, args []string, run func(*lockedCommand, context.Context) error) error {
	h := sessionholder.Current()
	if h == nil && process.CanReexec && sessionholder.IsNeeded() {
		status, err := sessionholder.Supervise()
		if err != nil {
			status = statusLockError
		}
		return console.Exit(status, err)
	}
	if h != nil && !cmd.Flags().Changed("name") {
		f.name = defaultName(os.Getppid()) // the supervisor's PID, which is the one that the user sees
	}
	l, err := newLockedCommand(env, f, withoutDashes(args))
	if err != nil {
		return err
	}
	l.holder = h
	gctune.Postpone() // the program's start almost fills the heap, so the first collection would delay the handover
	return run(l, cmd.Context())
}

// newLockedCommand takes the path of the lock and the command from args.
func newLockedCommand(env *cluster.Environment, f *lockFlags, args []string) (*lockedCommand, error) {
	if f.name != wording.PrintableLine(f.name) {
		return nil, fmt.Errorf("--name %q has characters that cannot be printed in a line", f.name)
	}
	if err := usershell.CheckZnode(args[0]); err != nil {
		return nil, err
	}
	c, err := env.Cluster.Find("")
	if err != nil {
		return nil, err
	}
	variables, err := env.Cluster.JobVariables(c)
	if !env.Cluster.NamedByFlags() && hasStrayServerFlag(args[1:]) {
		_, _ = fmt.Fprintln(env.Stderr, "--server after the path belongs to your command; put it before the path to choose the servers")
	}
	path := "/" + strings.Trim(args[0], "/") // only --list gets here with a slash at the end
	return &lockedCommand{env: env, flags: f, cluster: c, variables: variables, path: path, args: args[1:]}, err
}

// hasStrayServerFlag reports whether a job's command line has a --server that may be meant for the lock. A job that is
// zabkeeper reads that flag itself.
func hasStrayServerFlag(job []string) bool {
	return slices.Contains(job, "--server") && strings.TrimSuffix(filepath.Base(job[0]), ".exe") != "zabkeeper"
}

type lockedCommand struct {
	env         *cluster.Environment
	flags       *lockFlags
	cluster     *cluster.Cluster
	variables   []string // the entries of the environment that take the job to that cluster
	path        string
	args        []string
	holder      *sessionholder.Holder // nil unless this is a holder process; see runLocked
	signals     chan os.Signal
	isElection  bool      // the command is elect, not lock
	graceWarned bool      // checkGrace has warned that --grace does not fit the session timeout
	stopSignal  os.Signal // the last signal that asked this process to end
}

func (l *lockedCommand) runOnce(ctx context.Context) error {
	defer l.catchSignals()()
	c, held, err := l.acquire(ctx)
	if err != nil {
		return l.withExitStatus(err)
	}
	defer remote.Close(c)
	status, _, err := l.run(held, c.SessionTimeout())
	return console.Exit(status, err)
}

// catchSignals redirects the signals that would end this process to l.signals, until the returned function is called.
// Such a signal cancels the wait for the lock, or is forwarded to the command if that is already running.
func (l *lockedCommand) catchSignals() (stop func()) {
	l.signals = make(chan os.Signal, 4)
	sessionholder.Catch(l.signals, sessionholder.EndSignals...)
	l.holder.Relay(l.signals)
	brokenPipes := make(chan os.Signal, 1) // writing a message to a closed pipe must not kill this process
	sessionholder.Catch(brokenPipes, syscall.SIGPIPE)
	return func() {
		signal.Stop(l.signals)
		signal.Stop(brokenPipes)
	}
}

// waitContext returns a context that ends when a signal arrives or --timeout has passed.
func (l *lockedCommand) waitContext(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	if l.flags.timeout > 0 {
		ctx, cancel = context.WithTimeout(ctx, l.flags.timeout)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		select {
		case l.stopSignal = <-l.signals:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(); <-done }
}

// acquire waits for the lock, until a signal comes or --timeout has passed.
func (l *lockedCommand) acquire(ctx context.Context) (*client.Client, *recipes.Held, error) {
	ctx, stopWaiting := l.waitContext(ctx)
	c, held, err := l.queue(ctx)
	stopWaiting()
	// If a signal arrived just as the lock was granted, give the lock up. If this process kept the lock and went on,
	// the signal would be lost, because no command is running yet that could receive it.
	if err == nil && l.stopSignal != nil {
		remote.Close(c)
		return nil, nil, context.Canceled
	}
	return c, held, err
}

// queue asks for the lock until it is granted. If the session expires, it continues with a new one.
func (l *lockedCommand) queue(ctx context.Context) (*client.Client, *recipes.Held, error) {
	for {
		c, held, err := l.queueOnce(ctx)
		switch {
		case err == nil:
			return c, held, nil
		case errors.Is(err, client.ErrConnectionLoss): // while it read the ACL; recipes retry by themselves
		case errors.Is(err, client.ErrSessionExpired):
			l.notify("the session expired while waiting for %s; queueing again", l.path)
		case errors.Is(err, recipes.ErrLost):
			l.notify("another client deleted this participant from the queue of %s; queueing again", l.path)
		default:
			return nil, nil, err
		}
		if !wait.For(requeuePause, ctx.Done()) {
			return nil, nil, ctx.Err()
		}
	}
}

// queueOnce waits for the lock in a new session.
func (l *lockedCommand) queueOnce(ctx context.Context) (*client.Client, *recipes.Held, error) {
	c, err := l.flags.acl.dialWithACL(
		func(acl []client.ACL) (*client.Client, error) { return l.dial(ctx, acl) },
		func(c *client.Client) ([]client.ACL, error) { return l.defaultACL(ctx, c) },
	)
	if err != nil {
		return nil, nil, err
	}
	l.checkGrace(c.SessionTimeout())
	held, err := l.acquireWith(ctx, c)
	if errors.Is(err, client.ErrNoNode) && hasParents(c.Chroot()) {
		if err = createParentsOfChroot(ctx, c); err == nil {
			held, err = l.acquireWith(ctx, c)
		}
	}
	if err != nil {
		remote.Close(c)
		return nil, nil, err
	}
	return c, held, nil
}

// requeuePause is the time before a participant queues again.
const requeuePause = 100 * time.Millisecond

func (l *lockedCommand) dial(ctx context.Context, acl []client.ACL) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.ConnectTime)
	defer cancel()
	c, err := l.cluster.Dial(ctx, client.Options{
		SessionTimeout: l.flags.sessionTimeout,
		DefaultACL:     acl,
		OnState:        cluster.ReportOutages(l.env.Stderr),
	})
	if err == nil {
		l.cluster.Patient = true // the address is right, so retry from now on, even if all servers refuse connections
	}
	return c, err
}

func (l *lockedCommand) acquireWith(ctx context.Context, c *client.Client) (*recipes.Held, error) {
	// If the command cannot be found, only print a warning, because the lock's current holder may be installing that
	// command.
	checkCommand := sync.OnceFunc(func() {
		if _, err := exec.LookPath(l.args[0]); err != nil {
			l.notify("warning: %s cannot be run at present; check its name", l.args[0])
		}
	})
	o := recipes.LockOptions{Identifier: l.flags.name,
		Waiting: func(ahead int) {
			checkCommand()
			l.notify("waiting for %s, %d ahead", l.path, ahead)
		}}
	if l.isElection {
		return recipes.NewElection(c, l.path, o).Campaign(ctx)
	}
	lock := recipes.NewRWLock(c, l.path, o)
	var acquirer interface {
		Acquire(context.Context) (*recipes.Held, error)
		TryAcquire(context.Context) (*recipes.Held, error)
	} = lock.Write()
	switch {
	case l.flags.read:
		acquirer = lock.Read()
	case l.flags.semaphore:
		acquirer = recipes.NewSemaphore(c, l.path, l.flags.leases, o)
	}
	if l.flags.try {
		return acquirer.TryAcquire(ctx)
	}
	return acquirer.Acquire(ctx)
}

// withExitStatus adds the exit status to an error that l.acquire has returned.
func (l *lockedCommand) withExitStatus(err error) error {
	var unreachable *cluster.UnreachableError
	switch {
	case l.stopSignal != nil:
		return console.Exit(128+int(sessionholder.Number(l.stopSignal)), nil)
	case errors.As(err, &unreachable):
		return console.Exit(statusLockError, err)
	case errors.Is(err, client.ErrInvalidACL):
		return console.Exit(statusLockError, fmt.Errorf("%w; check --acl, and log in if it has the scheme auth", err))
	case errors.Is(err, recipes.ErrTaken):
		return console.Exit(statusTaken, fmt.Errorf("%s is taken", l.path))
	case errors.Is(err, context.DeadlineExceeded):
		return console.Exit(statusTaken, fmt.Errorf("could not get %s within %v", l.path, l.flags.timeout))
	}
	return console.Exit(statusLockError, err)
}

func (l *lockedCommand) notify(format string, args ...any) {
	_, _ = fmt.Fprintf(l.env.Stderr, "zabkeeper: "+format+"\n", args...)
}
