// Package flagcheck finds flags that a command would accept and then silently ignore. It reports a flag that this form
// of the command does not read, that is empty, that a later repetition overrides, that is consumed as another flag's
// value, or that is meant for another program. It also reports a dash that is taken for the name of a file, and the
// traces of an unset variable in the path of a znode or in the address of servers.
//
// Contract. The checks change no flag. The command's Strictness decides whether a finding is an error or a warning. No
// finding quotes a flag's value, which may be a password. Every flag is checked without being listed. A command that
// reads a flag only in some of its forms says so by calling Declare next to the definitions of its flags.
package flagcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
)

// Skip turns the check off for a command whose line another process has already checked.
func Skip(c *cobra.Command) { c.Annotations = skipsCheck.Annotations() }

// Command checks a command that cobra is about to run. The argument 'words' is the whole command line. The function
// isShellCommand is needed to find where the flags of 'zabkeeper cli' end.
func Command(c *cobra.Command, words []string, isShellCommand func(string) bool) Findings {
	onlyExplains := !c.HasParent() || c.Name() == "help" || c.Name() == cobra.ShellCompRequestCmd
	isRefused := c.ValidateFlagGroups() != nil
	if onlyExplains || isRefused || skipsCheck.Of(c) {
		return nil
	}
	l := &Line{command: strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" "), rules: rulesOf(c), flags: c.Flags()}
	_, l.OnTerminal = console.Terminal(c.OutOrStdout())
	words = l.readParents(c, words)
	if !c.DisableFlagParsing {
		l.read(words)
	}
	if l.command == "cli" {
		l.readAfterAddress(isShellCommand)
	}
	return l.findings()
}

// ShellCommand checks a command of zabkeeper's shell. The flag set must already have parsed the words.
func ShellCommand(name string, rules []Rule, flags *pflag.FlagSet, words []string) Findings {
	l := &Line{command: name, rules: rules, flags: flags}
	l.read(words)
	return l.findings()
}

// ShellArguments checks the arguments of a command that follows 'zabkeeper cli', and has no flags of its own.
func ShellArguments(name string, cliFlags *pflag.FlagSet, args []string) (found Findings) {
	for _, arg := range args {
		if f := flagNamedBy(arg, cliFlags); f != nil {
			found.add(Writes, "--%s has no effect after '%s', which takes it as an argument; "+
				"put it before '%[2]s', or put the whole text between quotation marks", f.Name, name)
		} else if arg == "--dry-run" {
			found.add(Writes, "'%s' has no --dry-run, and takes it as an argument", name)
		}
	}
	return found
}

func (l *Line) findings() Findings {
	found := l.checkDryRun()
	for _, u := range l.misplaced {
		advice := "remove it"
		if l.flags.Lookup(u.flag.Name) != nil {
			advice = fmt.Sprintf("see 'zabkeeper help %s' for that command's own --%s", l.command, u.flag.Name)
		}
		found.add(Writes, "--%s has no effect before '%s'; %s", u.flag.Name, l.command, advice)
	}
	for i, u := range l.uses {
		if l.isInProgramArguments(u) {
			found.add(Writes, "%s goes to '%s', not to %[3]s; if it is meant for %[3]s, put -- before that command",
				u.names(), l.command, l.Args[1])
		}
		isLast := !slices.ContainsFunc(l.uses[i+1:], u.hasSameVariable)
		if !isLast && !u.isList() {
			continue
		}
		if problems := l.checkValue(u); len(problems) > 0 {
			found = append(found, problems...)
		} else if isLast {
			found = append(found, l.checkForm(u)...)
		}
		if u.replacesAny(l.uses[:i]) {
			start := "--" + u.flag.Name + " takes one value"
			found = append(found, finding{Checks, start + ", but has several; remove all but one",
				start + ", so all but the last one are ignored"})
		}
	}
	return found
}

func (l *Line) checkDryRun() (found Findings) {
	if !l.Has("dry-run") {
		return nil
	}
	if f := l.formThatIgnores("dry-run"); f != nil {
		found.add(Reads, "--dry-run is not available %s", f.name)
	}
	return found
}

// checkValue looks for the traces of an unset variable, and for a dash that is no stream.
func (l *Line) checkValue(u use) (found Findings) {
	name := u.flag.Name
	other := flagNamedBy(u.value, l.flags)
	switch {
	case other != nil && (strings.HasPrefix(u.value, "--") || !l.takesText(name)):
		found.add(Checks, "--%s takes --%s as its value; is a variable not set?", name, other.Name)
	case u.value == dash && !l.takesDash(name):
		found.add(Reads, "--%s %s %s", name, dash, dashProblem)
	case u.value == "" && !l.declares(allowsEmpty, name):
		empty := finding{refusedFrom: Checks, problem: "--" + name + " is empty; is a variable not set?"}
		if !namesCluster(name) { // a read uses the default cluster
			empty.warning = empty.problem
		}
		found = append(found, empty)
	}
	return found
}

// checkForm reports a flag that this form of the command does not read.
func (l *Line) checkForm(u use) (found Findings) {
	name := u.flag.Name
	form := l.formThatIgnores(name)
	if form == nil || u.value == "" || u.isSwitchedOff() {
		return nil
	}
	refusedFrom := never
	if form.changesOutcome || namesCluster(name) && !slices.Contains(l.Args, u.value) {
		refusedFrom = Writes
	}
	found.add(refusedFrom, "--%s has no effect %s", name, form.name)
	return found
}

func namesCluster(flag string) bool { return flag == "server" || flag == "cluster" }

// flagNamedBy returns the flag that a word such as --server=a, -server or -c names, or nil.
func flagNamedBy(word string, flags *pflag.FlagSet) *pflag.Flag {
	word, _, _ = strings.Cut(word, "=")
	name, dashed := strings.CutPrefix(word, "-")
	switch {
	case !dashed || name == "h" || name == "-help":
		return nil
	case len(name) == 1:
		return flags.ShorthandLookup(name)
	}
	return flags.Lookup(strings.TrimPrefix(name, "-"))
}
