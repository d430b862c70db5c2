package operate

import (
	"context"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/tracing"
)

const traceHelp = `Print the messages between the servers of a running cluster, until Ctrl-C: elections,
proposals, acknowledgements, commits and recoveries. Each line has the senders, the
receivers, a zxid as (epoch,counter), and the message's name:

      3 -> 1,2 (2,7) transaction_proposal     create /shopping
    1,2 -> 3   (2,7) transaction_acknowledge
      3 -> 1,2 (2,7) transaction_commit

It shows operations and paths, but no values, ACLs or logins. An idle cluster prints
nothing. With -o json, each message has a line of its own, with its time. The order
is that of the servers' clocks.

The command finds the servers as status does, and needs no leader. Only operators may
trace: run this on a server's machine, or log in as the super user. That server fetches
the messages of the others. No write waits for this command; if it falls behind, it
says how many messages it has missed.

Exit status: 0 after Ctrl-C, 1 if the servers refuse, 3 if none can be reached at first.`

func newTraceCommand(env *cluster.Environment) *cobra.Command {
	t := &tracer{out: traceOutput{env: env}}
	var nodes string
	cmd := &cobra.Command{
		Use:         "trace [HOST:PORT[,HOST:PORT...]]...",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Show elections, proposals and commits as the servers send them",
		Long:        traceHelp,
		Example: `  zabkeeper trace
  zabkeeper trace --nodes nodes.txt
  zabkeeper trace 10.0.0.1:2181 -o json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			named, target, err := statusServers(env, args, nodes)
			if err != nil {
				return err
			}
			t.source = newStatusSource(env, target, nodes, remote.AskTime)
			t.findServers = func(ctx context.Context) []diagnosis.Server {
				return t.source.find(ctx, named, target.Table(), nodes != "")
			}
			return t.runUntilSignal(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&nodes, "nodes", "", "node table with the servers to ask")
	cmd.Flags().BoolVar(&t.request.Periodic, "heartbeats", false, "also show heartbeats, pings and the other messages of idle servers")
	t.out.format.AddTo(cmd)
	flagcheck.Declare(cmd,
		flagcheck.AddressAt(0),
		flagcheck.With("nodes").Ignores("server"),
	)
	return cmd
}

const (
	// traceInterval is the pause between two requests.
	traceInterval = 100 * time.Millisecond
	// traceRetryInterval is the pause between two requests while no server can be asked.
	traceRetryInterval = 500 * time.Millisecond
	// traceEndTime is how long the command waits for the last messages after a signal.
	traceEndTime = 2 * time.Second
)

// tracer polls one server for the messages of all servers, and switches to another server if that one fails.
type tracer struct {
	source      *statusSource
	findServers func(context.Context) []diagnosis.Server
	addresses   []string // of the servers that may be asked, the preferred one first
	via         string   // the address of the server that is asked; "" means that one must be chosen

	request    tracing.Request
	answeredAt time.Time // zero before the first reply
	timeline   tracing.Timeline
	out        traceOutput
}

// runUntilSignal returns soon after a signal, even if a server hangs or the output is not read.
func (t *tracer) runUntilSignal(ctx context.Context) error {
	signalled, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- t.run(ctx, signalled.Done()) }()
	select {
	case err := <-ended:
		return err
	case <-signalled.Done():
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(traceEndTime):
		return nil
	}
}

// run prints the trace until the channel 'stop' is closed. It then fetches once more, to print the messages up to that
// moment.
func (t *tracer) run(ctx context.Context, stop <-chan struct{}) error {
	t.learnServers(ctx)
	batches, err := t.fetch(ctx)
	if err != nil {
		return err
	}
	for stopped := false; ; {
		pause := traceInterval
		if err == nil {
			err = t.show(batches)
		} else {
			pause = traceRetryInterval
			err = t.showOutage(err)
		}
		if err != nil {
			return err
		}
		if stopped {
			return t.out.printMessages(t.timeline.Flush())
		}
		select {
		case <-stop:
			stopped = true
		case <-time.After(pause):
		}
		batches, err = t.fetchFromAny(ctx)
	}
}

// learnServers updates the addresses. It keeps the known ones while no server answers.
func (t *tracer) learnServers(ctx context.Context) {
	servers := t.findServers(ctx)
	if t.addresses != nil && !diagnosis.AnyAnswered(servers) {
		return
	}
	t.out.layout.HasZero = diagnosis.HasZero(servers)
	t.addresses = nil
	for _, s := range servers {
		t.addresses = append(t.addresses, s.Address)
	}
}

// fetchFromAny is like t.fetch, but if the current server fails, it tries the other known servers. If that fails too,
// it updates the list of servers, so that the next call also tries those that have joined since.
func (t *tracer) fetchFromAny(ctx context.Context) ([]tracing.Batch, error) {
	hadServer := t.via != ""
	batches, err := t.fetch(ctx)
	if err != nil && hadServer {
		batches, err = t.fetch(ctx)
	}
	if err != nil {
		t.learnServers(ctx)
	}
	return batches, err
}

// fetch asks for the next messages. If the server that was asked fails, fetch moves it to the end of t.addresses.
func (t *tracer) fetch(ctx context.Context) ([]tracing.Batch, error) {
	quiet := !t.answeredAt.IsZero()
	batches, asked, err := t.source.cluster.At(t.addresses).Trace(ctx, t.via, &t.request, quiet)
	if err == nil {
		t.via = asked
		return batches, nil
	}
	t.via = ""
	if i := slices.Index(t.addresses, asked); i >= 0 {
		t.addresses = slices.Concat(t.addresses[:i], t.addresses[i+1:], []string{asked})
	}
	return nil, err
}

// show prints one reply, and prepares the next request.
func (t *tracer) show(batches []tracing.Batch) error {
	if gap := time.Since(t.answeredAt); !t.answeredAt.IsZero() && gap > tracing.CountFor {
		t.out.env.SayTime("missed all messages of the last %v; the servers do not count them for so long", gap.Round(time.Second))
	}
	t.answeredAt = time.Now()
	cursors := map[uint32]tracing.Cursor{}
	for i := range batches {
		b := &batches[i]
		cursors[b.Server] = b.Cursor
		if b.Problem != "" {
			cursors[b.Server] = t.request.Cursors[b.Server]
		}
	}
	t.request.Cursors = cursors

	t.out.layout.Servers = len(batches)
	messages, missed := t.timeline.Add(batches)
	if err := t.out.printMessages(messages); err != nil {
		return err
	}
	t.out.printServers(batches)
	return t.out.printMissed(missed)
}

// showOutage prints the messages that are held back, and says once that no server can be asked.
func (t *tracer) showOutage(cause error) error {
	if err := t.out.printMessages(t.timeline.Flush()); err != nil {
		return err
	}
	t.out.printOutage(cause)
	return nil
}
