package backups

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
)

// offerHistories rewrites the error for a folder with several histories, so that it has a command for each.
func (r *restorer) offerHistories(err error) error {
	several, ok := errors.AsType[*backup.HistoriesError](err)
	if !ok {
		return err
	}
	var text strings.Builder
	text.WriteString("nothing was restored: " + several.Summary() + "; name the last backup of one of them:\n")
	for _, last := range several.Last {
		fmt.Fprintf(&text, "  %s    # %s\n", r.commandFor(last.Address), last.DescribeEnd())
	}
	return errors.New(text.String() + several.Advice)
}

// restoreCommand returns the command that restores a source with these flags.
func restoreCommand(flags *pflag.FlagSet, source string, servers []string) string {
	return "zabkeeper backup restore " + strings.Join(append(flagWords(flags), quoted(append([]string{source}, servers...))...), " ")
}

// flagWords returns the flags that were given, for a command line, except the named ones. It does not repeat a password.
func flagWords(flags *pflag.FlagSet, except ...string) (words []string) {
	flags.Visit(func(f *pflag.Flag) {
		switch value := f.Value.String(); {
		case slices.Contains(except, f.Name):
		case f.Name == "auth":
			words = append(words, "--auth", "LOGIN")
		case value == f.NoOptDefVal:
			words = append(words, "--"+f.Name)
		default:
			if list, ok := f.Value.(pflag.SliceValue); ok {
				value = strings.Join(list.GetSlice(), ",")
			}
			words = append(words, "--"+f.Name+"="+remedy.Quote(value))
		}
	})
	return words
}

func quoted(arguments []string) (words []string) {
	for _, argument := range arguments {
		words = append(words, remedy.Quote(argument))
	}
	return words
}
