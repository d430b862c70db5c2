package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Words are ZooKeeper's four-letter words that print something.
var Words = wire.PlainWords()

func newWordCommand(env *cluster.Environment) *cobra.Command {
	cmd := &cobra.Command{
		Use:         "word WORD [HOST:PORT[,HOST:PORT...]]",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Send one of ZooKeeper's four-letter words, such as mntr",
		Long: `Send a four-letter word to each of the servers, and print their answers:
` + strings.Join(Words, " ") + `

With admin rights, as root on a server's machine or as the super user, you get an answer even
if the setting four_letter_words, or 4lw.commands.whitelist in a zoo.cfg, does not allow the word.`,
		Example:   "  zabkeeper word mntr\n  zabkeeper word srvr 10.0.0.1:2181,10.0.0.2:2181",
		Args:      cobra.RangeArgs(1, 2),
		ValidArgs: Words,
		RunE: func(c *cobra.Command, args []string) error {
			word := strings.ToLower(args[0])
			if !slices.Contains(Words, word) {
				return fmt.Errorf("unknown word %q; use one of %s", args[0], strings.Join(Words, ", "))
			}
			target, err := env.Cluster.Find(cluster.Address(args[1:]))
			if err != nil {
				return err
			}
			var failed []error
			var withoutDigests []string
			servers := target.Addresses()
			for _, server := range servers {
				if len(servers) > 1 {
					_, _ = fmt.Fprintf(env.Stdout, "== %s\n", server)
				}
				answer, err := ask(c.Context(), target, server, word)
				if err != nil {
					failed = append(failed, fmt.Errorf("%s: %w", server, err))
					continue
				}
				if _, err := io.WriteString(env.Stdout, wording.Printable(strings.TrimSuffix(answer, "\n"))+"\n"); err != nil {
					return console.Exit(console.StatusFailed, err)
				}
				if word == "hash" && strings.TrimSpace(answer) == "" {
					withoutDigests = append(withoutDigests, server)
				}
			}
			if len(withoutDigests) > 0 {
				_, _ = fmt.Fprintf(env.Stderr, noDigestsNote, strings.Join(withoutDigests, ", "))
			}
			if len(failed) == 0 {
				return nil
			}
			return console.Exit(console.StatusNoServers, errors.Join(failed...))
		},
	}
	flagcheck.Declare(cmd, flagcheck.AddressAt(1))
	return cmd
}

// noDigestsNote explains an empty answer to the word hash.
const noDigestsNote = "no digests yet on %s: a server records one at every 128th transaction of an epoch, and forgets them when it restarts; " +
	"'zabkeeper diff HOST1:PORT HOST2:PORT' compares the trees of two servers\n"

// refusal is part of a server's reply if its settings do not allow a four-letter word.
const refusal = " is not executed because it is not in the whitelist"

// refusalByRules begins the reply with which a server that has access rules refuses a four-letter word that lists
// znodes. Such a word needs admin rights, and the only way to prove them is to send it as an operator's command, after
// the word 'oper'.
const refusalByRules = "refused: this server has access rules"

// ask sends a four-letter word to a server. If the server refuses it, ask sends it again as an operator's command.
func ask(ctx context.Context, target *cluster.Cluster, server, word string) (string, error) {
	asker := target.Asker()
	answer, err := asker.Word(ctx, server, word)
	if remote.Mute(err) { // connected, but the reply timed out
		return "", errors.New(target.Reason(ctx, server, err))
	}
	if err != nil {
		return "", errors.New(cluster.Reason(err))
	}
	// An empty answer is either an empty list, or comes from a server that died before it answered.
	if answer == "" {
		if alive, _ := asker.Word(ctx, server, "ruok"); alive == "" { // even a refusal of 'ruok' shows that the server is alive
			return "", errors.New("it closed the connection without an answer")
		}
	}
	var advice string
	switch {
	case strings.HasPrefix(answer, word+refusal):
		advice = "the server does not allow the word; add it to four_letter_words in its " +
			"settings, or to 4lw.commands.whitelist in its zoo.cfg; with admin rights, every word works"
	case strings.HasPrefix(answer, refusalByRules):
		advice = "the server has access rules, so the word needs admin rights"
	default:
		return answer, nil
	}
	answer, err = target.Operate(ctx, server, word)
	if errors.Is(err, top.ErrNotOperator) {
		advice += "; " + err.Error()
	}
	if err != nil {
		return "", console.Exit(console.StatusFailed, errors.New(advice))
	}
	return answer, nil
}
