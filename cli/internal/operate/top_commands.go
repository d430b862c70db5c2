package operate

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// configure makes c send t.request for the target that the command's first argument names. The function 'text'
// describes the reply.
func (t *topCommand) configure(c *cobra.Command, text func(*top.Answer) string) *cobra.Command {
	c.Args = cobra.RangeArgs(1, 2)
	c.RunE = func(c *cobra.Command, args []string) error {
		t.request.Target = args[0]
		target, err := t.find(args[1:])
		if err != nil {
			return err
		}
		answer, err := target.Top(c.Context(), t.request)
		switch {
		case err != nil:
			return err
		case t.format == console.Text:
			_, err = fmt.Fprintln(t.env.Stdout, wording.Printable(text(answer)))
		case answer.Owner != nil:
			err = t.format.Write(t.env.Stdout, answer.Owner)
		default:
			err = t.format.Write(t.env.Stdout, map[string]any{"count": answer.Count, "servers": answer.Servers})
		}
		for _, s := range answer.Servers {
			if s.Problem != "" && answer.Owner == nil {
				err = errors.Join(err, fmt.Errorf("server %d has not confirmed its part: %s", s.ID, wording.PrintableLine(s.Problem)))
			}
		}
		return console.Failed(err)
	}
	t.addFlags(c)
	flagcheck.Declare(c, flagcheck.AddressAt(1))
	return c
}

func newOwnerCommand(env *cluster.Environment) *cobra.Command {
	t := &topCommand{env: env, request: top.Request{Op: top.OpOwner}}
	return t.configure(&cobra.Command{
		Use:         "owner PATH|SESSION [HOST:PORT]",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Show the client that owns an ephemeral znode or a session",
		Long:        "Show the address and the identities of the client that owns an ephemeral znode or a\nsession, whichever server it is connected to.",
		Example:     "  zabkeeper top owner /locks/job/lock-0000000007\n  zabkeeper top owner 0x100000004",
	}, func(answer *top.Answer) string {
		o := answer.Owner
		return fmt.Sprintf("session %s: %s\nIts timeout is %v, and it has %s.", o.Session, cluster.OwnerText(o),
			time.Duration(o.TimeoutMs)*time.Millisecond, wording.Plural(o.Ephemerals, "ephemeral znode"))
	})
}

func newEndCommand(env *cluster.Environment) *cobra.Command {
	t := &topCommand{env: env, request: top.Request{Op: top.OpEnd}}
	return t.configure(&cobra.Command{
		Use:         "end SESSION|ADDRESS|IDENTITY [HOST:PORT]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "End a session, or all sessions of an address or identity",
		Long: `End a session, or all sessions of an address, a network or an identity. Their watches and
ephemeral znodes are removed, and their clients are told that the sessions have expired.

Their locks pass to others at once, perhaps before the holders notice. Most clients then open
a new session; 'zabkeeper top slow' holds those back.

Exit status: 0 if all have ended, 1 if none matches or a server has not confirmed its part.`,
		Example: "  zabkeeper top end 0x100000004\n  zabkeeper top end 10.0.0.7\n  zabkeeper top end digest:alice",
	}, func(answer *top.Answer) string { return "Ended " + wording.Plural(answer.Count, "session") + "." })
}

func newSlowCommand(env *cluster.Environment) *cobra.Command {
	t := &topCommand{env: env, request: top.Request{Op: top.OpSlow}}
	var duration time.Duration
	c := t.configure(&cobra.Command{
		Use:         "slow ADDRESS|IDENTITY [HOST:PORT]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Slow the clients of an address or identity for a time",
		Long: `Make the requests and new sessions of an address, a network or an identity wait. At each
server, all its clients together get --rate requests a second. No request fails, no session
expires, and no lock is lost: each connection gets at least five answers within its session's
timeout, and holders of locks get their confirmations in time.

It ends by itself, or with 'zabkeeper top release'. A server that restarts learns it from the
others.

Exit status: 0 if it is in force at all servers, 1 if not.`,
		Example: "  zabkeeper top slow 10.0.0.7\n  zabkeeper top slow sasl:batch --rate 100 --for 1h",
		PreRun:  func(*cobra.Command, []string) { t.request.ForMs = duration.Milliseconds() },
	}, func(answer *top.Answer) string {
		confirmed := 0
		for _, s := range answer.Servers {
			if s.Problem == "" {
				confirmed++
			}
		}
		rate := fmt.Sprint(t.request.Rate, " requests")
		if t.request.Rate == 1 {
			rate = "1 request"
		}
		return fmt.Sprintf("Slowed %s to %s a second for %v, at %s. It has %s now.", wording.PrintableLine(t.request.Target), rate,
			duration, wording.Plural(confirmed, "server"), wording.Plural(answer.Count, "connection"))
	})
	c.Flags().Float64Var(&t.request.Rate, "rate", 10, "requests a second, at each server")
	c.Flags().DurationVar(&duration, "for", 10*time.Minute, "how long")
	return c
}

func newReleaseCommand(env *cluster.Environment) *cobra.Command {
	t := &topCommand{env: env, request: top.Request{Op: top.OpRelease}}
	return t.configure(&cobra.Command{
		Use:         "release ADDRESS|IDENTITY [HOST:PORT]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Stop slowing an address or identity",
		Long:        "Stop slowing an address, a network or an identity. Name it as 'zabkeeper top' lists it.",
		Example:     "  zabkeeper top release 10.0.0.7",
	}, func(answer *top.Answer) string {
		return fmt.Sprintf("Released %s at %s.", wording.PrintableLine(t.request.Target), wording.Plural(answer.Count, "server"))
	})
}
