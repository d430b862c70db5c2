package shell

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/reflow"
)

type section struct {
	title    string
	commands []*command
}

func sections() []section {
	return []section{
		{"Read", readCommands()},
		{"Change", writeCommands()},
		{"Watch", watchCommands()},
		{"Permissions and quotas", slices.Concat(aclCommands(), quotaCommands())},
		{"Cluster", membershipCommands()},
		{"Session", sessionCommands()},
	}
}

// table has all commands. It is no sync.OnceValue, because the command 'help' refers to it, which would be a cycle of initialization.
var table struct {
	once sync.Once
	all  []*command
}

func commands() []*command {
	table.once.Do(func() {
		for _, s := range sections() {
			table.all = append(table.all, s.commands...)
		}
	})
	return table.all
}

func commandNamed(name string) *command {
	switch name {
	case "start": // 'start' is another name for it, which scripts use
		name = "elect-leader"
	case "?":
		name = "help"
	}
	for _, c := range commands() {
		if c.name == name {
			return c
		}
	}
	return nil
}

// otherToolsNames maps the command names that other programs use to the names of our commands.
var otherToolsNames = map[string]string{
	"rmr": "deleteall", "rm": "delete", "del": "delete", "dir": "ls", "list": "ls", "cat": "get", "txn": "multi",
	"touch": "create", "mkdir": "create", "auth": "addauth", "ls2": "ls",
}

// didYouMean returns the end of an error message about an unknown command: a suggestion, or "".
func didYouMean(name string) string {
	if own := otherToolsNames[strings.ToLower(name)]; own != "" {
		return "; did you mean " + own + "?"
	}
	var names []string
	for _, c := range commands() {
		if strings.EqualFold(c.name, name) {
			return "; did you mean " + c.name + "?"
		}
		names = append(names, c.name)
	}
	return console.DidYouMean(name, names)
}

func (c *command) help() string {
	text := c.usage() + "\n\n"
	if len(c.examples) > 0 {
		text += "Examples:\n" + c.exampleLines("") + "\n\n"
	}
	text += c.short + ".\n"
	if c.long != "" {
		text += "\n" + c.long + "\n"
	}
	if c.flags != nil {
		set := pflag.NewFlagSet(c.name, pflag.ContinueOnError)
		c.flags(set)
		text += "\nFlags:\n" + console.FlagList(set)
	}
	return text
}

// exampleLines returns the command's examples for a help text. Each begins with the given prefix.
func (c *command) exampleLines(prefix string) string {
	var lines []string
	for _, args := range c.examples {
		lines = append(lines, strings.TrimRight("  "+prefix+c.name+" "+args, " "))
	}
	return strings.Join(lines, "\n")
}

// helpText returns the help text of the named command, or a list of all if name is empty.
func helpText(name string) (string, error) {
	if name != "" {
		c := commandNamed(name)
		if c == nil {
			return "", &usageError{fmt.Sprintf("unknown command %q%s", name, cmp.Or(Habit(name), didYouMean(name)))}
		}
		return reflow.Help(c.help()), nil
	}
	var b strings.Builder
	for _, s := range sections() {
		b.WriteString(s.title + ":\n")
		for _, c := range s.commands {
			left := strings.TrimSpace(c.name + " " + c.args)
			b.WriteString("  " + left + strings.Repeat(" ", max(2, 36-len(left))) + c.short + "\n")
		}
		b.WriteString("\n")
	}
	b.WriteString(`'help COMMAND' explains a command and its flags. The leading slash of a path is optional.
Quotation marks group words, even across lines. Lines that start with # are comments.
Tab completes commands, flags and paths. Ctrl-R searches the history for what you have typed.
`)
	return reflow.Help(b.String()), nil
}
