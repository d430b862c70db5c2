package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/usershell"
	"github.com/zabkeeper/zabkeeper/internal/invariant"
)

type command struct {
	name  string
	args  string // for the usage line
	short string // one sentence, without its full stop
	long  string // further explanation
	// examples has the arguments of typical calls, the most usual one first.
	examples []string
	// minArgs and maxArgs limit the number of arguments. A maxArgs of -1 means no limit.
	minArgs, maxArgs int
	paths            int  // how many of the first arguments are paths
	restOfLine       bool // the last argument is the rest of the line, with its spaces and quotation marks
	takesData        bool // the argument after the path is a znode's data
	runsJob          bool // the arguments after the path are a program to run
	offline          bool // works without a session
	mutates          bool // writes, so it must not be repeated if its outcome is unknown
	readsAhead       bool // a script may run it before its turn, so it must not use the shell's state; see plainRead
	noTimeout        bool // --timeout limits each reply, but not the whole command
	cleansUp         bool // the first signal only cancels its context, so that it can clean up
	topLevel         bool // also a command of zabkeeper itself
	flags            func(*pflag.FlagSet)
	flagRules        []flagcheck.Rule
	singleDash       []string // long flags that ZooKeeper's shell writes with one dash
	run              func(ctx context.Context, sh *shell, in *input) (result, error)
}

type input struct {
	args  []string // with absolute paths
	typed string   // the first path, as the user typed it
	flags *pflag.FlagSet

	typedArgs []string // all arguments, as the user typed them
}

func (in *input) bool(name string) bool {
	v, err := in.flags.GetBool(name)
	invariant.Assert(err == nil, "flag %s: %v", name, err)
	return v
}

func (in *input) int(name string) int {
	v, err := in.flags.GetInt(name)
	invariant.Assert(err == nil, "flag %s: %v", name, err)
	return v
}

func (in *input) string(name string) string {
	v, err := in.flags.GetString(name)
	invariant.Assert(err == nil, "flag %s: %v", name, err)
	return v
}

func (in *input) duration(name string) time.Duration {
	v, err := in.flags.GetDuration(name)
	invariant.Assert(err == nil, "flag %s: %v", name, err)
	return v
}

// arg returns the argument at i, if it was given.
func (in *input) arg(i int) (string, bool) {
	if i < len(in.args) {
		return in.args[i], true
	}
	return "", false
}

// result is what a command prints: text for people, or a value as JSON or YAML.
type result struct {
	text  string
	value any
}

// usageError is a mistake in what the user typed.
type usageError struct{ message string }

func (e *usageError) Error() string { return e.message }

var errHelp = errors.New("help requested")

func (c *command) usage() string {
	parts := []string{c.name}
	if c.flags != nil {
		parts = append(parts, "[flags]")
	}
	return strings.Join(append(parts, strings.Fields(c.args)...), " ")
}

// withUsage adds the usage line to an error about the arguments.
func (c *command) withUsage(err error) error {
	return &usageError{fmt.Sprintf("%v (usage: %s)", err, c.usage())}
}

func asksForHelp(word string) bool { return word == "-h" || word == "-help" || word == "--help" }

// dashAdvice is for a value that was taken for a flag, or the reverse.
const dashAdvice = "if a value begins with a dash, put the flags first, and -- before the value"

// flagMistake is console.FlagMistake with advice for a word that may have been meant as a value.
func (c *command) flagMistake(err error, flags *pflag.FlagSet) error {
	habit := c.flagHabit(err)
	err = console.FlagMistake(err, flags)
	if habit != "" {
		return fmt.Errorf("%w%s", err, habit)
	}
	if followsPath := flags.NArg() == 1; followsPath && c.takesData || c.restOfLine {
		return fmt.Errorf("%w; %s", err, dashAdvice)
	}
	if followsCommand := flags.NArg() > c.paths; followsCommand && c.runsJob {
		return fmt.Errorf("%w; if it is meant for %s, put -- before that command", err, flags.Arg(c.paths))
	}
	return err
}

func (c *command) split(rest string) ([]string, error) {
	if !c.restOfLine {
		words, _, err := splitWords(rest, 0)
		return words, err
	}
	words, rest, err := splitWords(rest, c.maxArgs-1)
	if rest != "" {
		words = append(words, rest)
	}
	return words, err
}

func (c *command) parse(words []string) (*input, error) {
	if len(words) == 1 && (words[0] == "--help" || words[0] == "-h") {
		return nil, errHelp
	}
	set := pflag.NewFlagSet(c.name, pflag.ContinueOnError)
	set.SetOutput(io.Discard)
	set.Usage = func() {}
	if c.flags != nil {
		c.flags(set)
		err := set.Parse(protectNumbers(c.withDoubleDashes(words)))
		if errors.Is(err, pflag.ErrHelp) {
			if !c.takesData || slices.ContainsFunc(words, asksForHelp) {
				return nil, errHelp
			}
			err = errors.New("unknown flag that begins with -h")
		}
		if err != nil {
			return nil, c.withUsage(c.flagMistake(err, set))
		}
		words = set.Args()
	}
	return c.newInput(words, set)
}

// newInput checks the arguments that are left after parsing the flags.
func (c *command) newInput(args []string, flags *pflag.FlagSet) (*input, error) {
	in := &input{args: slices.Clone(args), typedArgs: args, flags: flags}
	if c.restOfLine && len(args) > c.maxArgs { // the user's shell has split the text
		in.args = append(in.args[:c.maxArgs-1], strings.Join(args[c.maxArgs-1:], " "))
	}
	if c.paths > 0 && len(args) > 0 {
		in.typed = args[0]
	}
	if c.paths > 0 && len(args) == 0 && c.minArgs == 0 {
		in.args = []string{"/"}
	}
	for i := range min(c.paths, len(in.args)) {
		if in.args[i] == "" {
			return in, c.withUsage(errors.New("a path is empty; is a variable not set?"))
		}
		if err := usershell.CheckZnode(in.args[i]); err != nil {
			return in, c.withUsage(err)
		}
		in.args[i] = absolute(in.args[i])
		if c.trimsSlashes() {
			in.args[i] = "/" + strings.Trim(in.args[i], "/")
		}
	}
	switch n := len(in.args); {
	case n < c.minArgs:
		return in, c.withUsage(errors.New("too few arguments"))
	case c.maxArgs >= 0 && n > c.maxArgs:
		return in, c.withUsage(errors.New("too many arguments" + c.adviceOnExtraArguments(in.args[c.maxArgs:])))
	}
	if version, err := flags.GetInt("version"); err == nil && (version < math.MinInt32 || int64(version) > math.MaxUint32) {
		return in, c.withUsage(fmt.Errorf("%d is out of range for a version", version))
	}
	return in, nil
}

// adviceOnExtraArguments returns the end of the error about too many arguments, or "".
func (c *command) adviceOnExtraArguments(extra []string) (advice string) {
	if c.takesData {
		advice = "; put DATA with spaces between quotation marks"
	}
	switch {
	case len(extra) > 1:
	case c.isTrailingVersion(extra[0]):
		advice += "; to check the version, write -v " + extra[0]
	case c.isTrailingWatch(extra[0]):
		advice += "; to set a watch, write -w"
	}
	return advice
}

// recursiveFlag adds --recursive with the given letter, r or R. The other letter is accepted too, because ZooKeeper's
// shell and Unix tools disagree.
func recursiveFlag(f *pflag.FlagSet, letter, usage string) {
	f.BoolP("recursive", letter, false, usage)
	other := *f.Lookup("recursive")
	other.Name = "recursively" // every flag needs a long name
	other.Shorthand = strings.Replace("rR", letter, "", 1)
	other.Hidden = true
	f.AddFlag(&other)
}

// absolute adds the leading slash, which is optional.
func absolute(name string) string {
	if strings.HasPrefix(name, "/") {
		return name
	}
	return "/" + name
}

// withDoubleDashes replaces the single dash of ZooKeeper's long flags by the two that pflag needs.
func (c *command) withDoubleDashes(words []string) []string {
	out := slices.Clone(words)
	for i, w := range out {
		if name, dash := strings.CutPrefix(w, "-"); dash && slices.Contains(c.singleDash, name) {
			out[i] = "-" + w
		}
	}
	return out
}

// protectNumbers puts "--" before data such as -1, so that pflag does not take it for a flag.
// A number after a flag is the flag's value and needs no protection.
func protectNumbers(words []string) []string {
	for i, w := range words {
		if w == "--" {
			return words
		}
		if len(w) < 2 || w[0] != '-' {
			continue
		}
		if _, err := strconv.Atoi(w); err == nil && (i == 0 || !strings.HasPrefix(words[i-1], "-")) {
			return slices.Insert(slices.Clone(words), i, "--")
		}
	}
	return words
}

// flagWords returns the flags that start with the given word, for completion.
func (c *command) flagWords(word string) (found []string) {
	if c == nil || c.flags == nil {
		return nil
	}
	set := pflag.NewFlagSet(c.name, pflag.ContinueOnError)
	c.flags(set)
	set.VisitAll(func(f *pflag.Flag) {
		if name := "--" + f.Name; strings.HasPrefix(name, word) && !f.Hidden {
			found = append(found, name+" ")
		}
	})
	return found
}
