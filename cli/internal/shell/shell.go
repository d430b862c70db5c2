// Package shell has the commands with which people and scripts read and change the tree: at a
// prompt, in a script, and as commands of zabkeeper itself, such as 'zabkeeper get /x'.
//
// Each command is one value of type command, with its arguments, flags, help and implementation.
// The prompt, scripts and the command line all run that value. Scripts get the same output as
// from ZooKeeper's shell; people also get hints.
package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/interrupt"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// mode is where commands come from.
type mode int

const (
	script      mode = iota // a file or pipe; the output has no hints, because programs compare it
	oneCommand              // the command line of zabkeeper
	interactive             // a prompt
)

type shell struct {
	console.Streams
	flags *cluster.Flags

	timeout        time.Duration
	awaitsStart    bool // the timeout also applies to servers that are still starting
	sessionTimeout time.Duration
	readOnly       bool
	strict         bool
	format         console.Format
	link           link // the state that applies only when the program runs as zkCli.sh
	mode           mode
	bare           bool // JSON and YAML show only the result, without the fields "command" and "ok"

	out           *screen
	cluster       *cluster.Cluster
	emptyCluster  error // set if the user's name for the cluster has an empty part
	emptyChroot   error // set if that part is in its path
	refusedFlag   error // set if a flag of 'cli' rules out writes
	client        *client.Client
	logins        []login // what addauth has added to the client's session
	parentACLs    parentACLs
	prompt        *prompt // nil unless interactive
	printWatches  bool
	hasWatched    bool // a command has set a watch
	ahead         earlyReads
	early         *earlyRead // the current line's; nil if it was not read ahead
	history       history
	eventPrinters sync.WaitGroup
	interrupts    chan os.Signal // a Ctrl-C stays in this channel; nothing receives from it
	unreadable    wording.Paths  // what the current command has left out
	failed        bool           // a command has failed
	quit          bool
}

func newShell(env *cluster.Environment) *shell {
	return &shell{Streams: env.Streams, flags: env.Cluster, out: newScreen(env.Stdout), printWatches: true}
}

// run runs the command that the words make up. If there are no words, it runs the commands that are typed or piped in.
func (sh *shell) run(ctx context.Context, words []string) error {
	if len(words) > 0 {
		sh.mode = oneCommand
		c := commandNamed(words[0]) // addressFirst has found it
		in, err := sh.parse(c, words[1:])
		return sh.runSingleCommand(ctx, c, in, err)
	}
	defer sh.disconnect()
	if tty, is := console.Terminal(sh.Stdin); is {
		return sh.withStatus(sh.runTerminal(ctx, tty))
	}
	if err := sh.connectFirst(ctx); err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	return sh.withStatus(sh.runScript(ctx, sh.Stdin))
}

// withStatus turns success into exit status 1 if a command has failed.
func (sh *shell) withStatus(err error) error {
	if err == nil && sh.failed {
		return console.Exit(console.StatusFailed, nil)
	}
	return err
}

// runSingleCommand connects, and runs one command. If err is not nil, it only reports that mistake in the command.
func (sh *shell) runSingleCommand(ctx context.Context, c *command, in *input, err error) error {
	defer sh.disconnect()
	if err == nil && !c.offline {
		if err := sh.connectFirst(ctx); err != nil {
			return sh.setApartFromMissing(c, console.Exit(console.StatusNoServers, err))
		}
	}
	err = sh.finish(ctx, c, in, err)
	if _, isUsage := errors.AsType[*usageError](err); isUsage {
		return console.Exit(console.StatusUsage, nil)
	}
	if errors.Is(err, errNoChange) {
		return console.Exit(statusNoChange, nil)
	}
	if err != nil && !errors.Is(err, client.ErrNoNode) {
		return sh.setApartFromMissing(c, console.Exit(console.StatusFailed, nil))
	}
	if !sh.failed {
		sh.awaitEvents(ctx)
	}
	return sh.withStatus(nil)
}

// statusUnknown is the exit status of a stat that cannot tell whether the znode exists, for example without permission.
const statusUnknown = 4

// setApartFromMissing is for a failure other than a missing znode. Scripts take stat's status 1 to mean that the znode
// is missing, so it replaces that status. The link zkCli.sh keeps ZooKeeper's.
func (sh *shell) setApartFromMissing(c *command, err error) error {
	failed, ok := errors.AsType[*console.ExitError](err)
	if ok && failed.Status == console.StatusFailed && c.name == "stat" && !sh.link.active {
		return &console.ExitError{Status: statusUnknown, Cause: failed.Cause}
	}
	return err
}

// withTimeout returns a context that ends after --timeout, if that sets a limit.
func (sh *shell) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if sh.timeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, sh.timeout)
}

// connectFirst opens the first session.
func (sh *shell) connectFirst(ctx context.Context) error {
	if sh.link.waits {
		sh.cluster.Patient = true
		return sh.interruptible(ctx, sh.link.waitLimit, sh.connect)
	}
	err := sh.interruptible(ctx, sh.timeout, sh.connect)
	if unreachable, ok := errors.AsType[*cluster.UnreachableError](err); ok && unreachable.MayBeStarting() {
		return sh.adviseWaiting(err)
	}
	return err
}

// adviseWaiting names --timeout in the error about servers that may be starting, unless the command has waited for
// them. The advice gets a line of its own, because scripts compare the first line.
func (sh *shell) adviseWaiting(err error) error {
	if sh.awaitsStart || sh.link.active {
		return err
	}
	return fmt.Errorf("%w\nto wait for a server that is still starting, use --timeout 30s", err)
}

// printHint prints advice for a command that succeeds. Only a person at a terminal gets it, because cron and other programs
// take any output on standard error for a problem.
func (sh *shell) printHint(format string, args ...any) {
	if _, onTerminal := console.Terminal(sh.Stderr); onTerminal && sh.mode != script && !sh.link.active {
		_, _ = fmt.Fprintln(sh.Stderr, wording.Printable(fmt.Sprintf(format, args...)))
	}
}

func (sh *shell) connect(ctx context.Context) (err error) {
	o := client.Options{
		SessionTimeout:  sh.sessionTimeout,
		ReadOnly:        sh.readOnly,
		FrameBytesMax:   sh.link.frameBytesMax,
		StepwiseParents: sh.link.active, // otherwise, see createWithParents
		RetryReads:      true,
		AnswerTimeout:   sh.timeout,
	}
	if sh.prompt != nil {
		o.OnState = sh.prompt.showState(sh.cluster.String())
	} else {
		o.OnState = cluster.ReportOutages(sh.Stderr)
	}
	sh.cluster.AwaitsStart = sh.awaitsStart
	sh.client, err = sh.cluster.Dial(ctx, o)
	return err
}

// disconnect ends the session and the printing of its events.
func (sh *shell) disconnect() {
	if sh.client == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	ctx, cancel = sh.withTimeout(ctx)
	defer cancel()
	if err := sh.client.Close(ctx); err != nil {
		interrupt.Checkpoint()
		_, _ = fmt.Fprintf(sh.Stderr, "the servers did not confirm the end of the session; it expires in %v\n",
			sh.client.SessionTimeout())
	}
	sh.client, sh.logins, sh.parentACLs = nil, nil, parentACLs{}
	sh.eventPrinters.Wait()
}

// execute runs one line and prints the result or the error, which it also returns.
func (sh *shell) execute(ctx context.Context, line string) error {
	if line = commandLine(line); line == "" {
		return nil
	}
	if sh.mode == script {
		sh.history.Add(line)
	}
	name, rest := cutWord(line)
	if sh.link.active && name != "quit" && name != "exit" {
		sh.failed = false // ZooKeeper's shell ends with the status of its last command
	}
	c := commandNamed(name)
	if c == nil {
		hint := ", see 'help'"
		// Old scripts and tutorials have names such as rmr, and their replacement is no guess.
		hasSuccessor := sh.format == console.Text && otherToolsNames[name] != ""
		if sh.mode != script || hasSuccessor {
			hint += cmp.Or(Habit(name), didYouMean(name))
		}
		if err := textfile.Check("it", []byte(name)); err != nil {
			hint = "; " + err.Error()
		}
		return sh.fail(wording.Excerpt(name), &usageError{"no such command" + hint})
	}
	if !utf8.ValidString(line) {
		return sh.fail(name, errors.New("this line is not valid UTF-8; save the file as UTF-8, or pass binary data with --file"))
	}
	words, err := c.split(rest)
	if err != nil {
		return sh.fail(name, c.withUsage(err))
	}
	in, err := sh.parse(c, words)
	if err == nil {
		err = sh.checkQuotes(c, rest)
	}
	return sh.finish(ctx, c, in, err)
}

// parse reads and checks the words that follow a command's name.
func (sh *shell) parse(c *command, words []string) (*input, error) {
	parse := (*command).parse
	if sh.link.active {
		parse = sh.parseAsZooKeeper
	}
	in, err := parse(c, words)
	if err == nil {
		err = sh.checkFlags(c, in, words)
	}
	if err == nil {
		err = sh.checkTarget(c, in)
	}
	return in, err
}

// finish runs a parsed command. If err is not nil, parsing has failed, and finish only reports that error.
func (sh *shell) finish(ctx context.Context, c *command, in *input, err error) error {
	if errors.Is(err, errHelp) {
		return sh.report(c.name, result{c.help(), c.help()})
	}
	label := c.name // what errors begin with
	if in != nil && in.typed != "" {
		label += " " + in.typed
	}
	if err == nil && !c.offline && sh.client == nil {
		err = errors.New("not connected, see 'help connect'")
	}
	if err != nil {
		return sh.fail(label, err)
	}
	// Before a write, name a server that was autodetected. At a prompt that is not needed, because the prompt shows the
	// server.
	if c.mutates && sh.mode != interactive {
		sh.flags.NameGuess(sh.Stderr)
	}
	limit := sh.timeout
	if c.noTimeout {
		limit = 0
	}
	if c.cleansUp {
		var release func()
		ctx, release = sh.postponeSignals(ctx)
		defer release()
	}
	sh.unreadable = wording.Paths{}
	res, err := sh.runCommand(ctx, c, in, limit)
	sh.parentACLs.forgetChanged(c, in)
	if c.cleansUp && errors.Is(err, context.Canceled) {
		err = &interruptedError{err}
	}
	if err != nil {
		return sh.fail(label, sh.explain(ctx, c, in, err))
	}
	if sh.unreadable.Len() > 0 {
		return sh.reportIncomplete(label, res, c.mutates)
	}
	err = sh.report(label, res)
	if err == nil {
		return nil
	}
	// A failed write to standard output is not reported here, because package cli reports it.
	if sh.out.lost() == nil {
		err = sh.fail(label, err)
	}
	return &unprintedError{err}
}

func (sh *shell) report(label string, res result) error {
	switch {
	case sh.format != console.Text && !sh.bare:
		return sh.format.Write(sh.out, map[string]any{"command": label, "ok": true, "result": res.value})
	case sh.format != console.Text && res.value != nil:
		return sh.format.Write(sh.out, res.value)
	case sh.format != console.Text:
		return nil
	}
	text := res.text
	if sh.mode == interactive && text != "" {
		if !strings.HasSuffix(text, "\n") {
			text += "\n" // for the next prompt
		}
		if sh.page(text) {
			return nil
		}
	}
	_, err := io.WriteString(sh.out, text)
	return err
}

func (sh *shell) fail(label string, err error) error {
	interrupt.Checkpoint()
	sh.failed = true
	if odd := textfile.Oddity(label); odd != "" {
		err = fmt.Errorf("%w; it has %s", err, odd)
	}
	line, text := sh.errorLine(label, err), err.Error()
	explained, ok := errors.AsType[*explainedError](err)
	if ok && explained.note != "" {
		line += "\n" + explained.note
		text += "\n" + explained.note
	}
	// The advice gets a line of its own, because scripts compare the first line.
	if advice := wording.LoginAdvice(err); advice != "" {
		line += "\n" + advice
	}
	_, _ = fmt.Fprintf(sh.Stderr, "%s\n", wording.Printable(line))
	failure := map[string]any{"command": label, "ok": false, "error": text}
	unknown := ok && explained.unknown
	if unknown {
		failure["outcome"] = "unknown"
	}
	if sh.format != console.Text && (!sh.bare || unknown) {
		_ = sh.format.Write(sh.out, failure)
	}
	return err
}

// screen serializes the output of commands and events. On a terminal it replaces control
// characters: otherwise any client that can write a znode could take over the terminals of
// those who read it.
type screen struct {
	mu       sync.Mutex
	w        io.Writer
	terminal bool
}

func newScreen(w io.Writer) *screen {
	_, terminal := console.Terminal(w)
	return &screen{w: w, terminal: terminal}
}

func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.terminal {
		return s.w.Write(p)
	}
	_, err := io.WriteString(s.w, wording.Printable(strings.ReplaceAll(string(p), "\r\n", "\n")))
	return len(p), err
}

// lost returns the error of the first write that has failed, or nil.
func (s *screen) lost() error {
	if o, ok := s.w.(*console.Output); ok {
		return o.Lost()
	}
	return nil
}
