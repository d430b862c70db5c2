package console

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// DidYouMean returns the end of an error message about an unknown word: a suggestion if one of
// the known words is similar, otherwise "".
func DidYouMean(word string, known []string) string {
	if near := wording.Nearest(word, known); near != "" && word != "" {
		return fmt.Sprintf("; did you mean %s?", near)
	}
	return ""
}

// wantedValues maps pflag's name for a flag's type to advice on what the user should write.
var wantedValues = map[string]string{
	"int": "give a whole number", "uint32": "give a whole number", "float64": "give a number",
	"bool": "give true or false", "duration": "give a time such as 500ms, 10s or 5m",
	"intSlice": "give numbers separated by commas",
}

// The messages of cobra that UsageMistake rewords.
var (
	exclusive     = regexp.MustCompile(`\[(\S+) ([^\s\]]+)[^\]]*\] were all set$`)
	required      = regexp.MustCompile(`^required flag\(s\) "([^"]+)"`)
	extraArgument = regexp.MustCompile(`^unknown command ("[^"]*") for `)
	wrongCount    = regexp.MustCompile(`^(accepts|requires) .*arg\(s\), (only )?received (\d+)$`)
)

// UsageMistake rewords an error that cobra has reported for the command line of c.
func UsageMistake(c *cobra.Command, err error) error {
	if set := exclusive.FindStringSubmatch(err.Error()); set != nil {
		return fmt.Errorf("--%s cannot be combined with --%s", set[1], set[2])
	}
	if missing := required.FindStringSubmatch(err.Error()); missing != nil {
		return fmt.Errorf("--%s is missing", missing[1])
	}
	if extra := extraArgument.FindStringSubmatch(err.Error()); extra != nil {
		return fmt.Errorf("unexpected argument %s", extra[1])
	}
	if wrong := wrongCount.FindStringSubmatch(err.Error()); wrong != nil {
		given, _ := strconv.Atoi(wrong[3])
		what := "too many arguments"
		if c.Args != nil && c.Args(c, make([]string, given+1)) == nil || given == 0 {
			what = "an argument is missing"
		}
		return fmt.Errorf("%s (usage: %s)", what, c.UseLine())
	}
	return err
}

// FlagMistake rewords an error that pflag has reported for a flag of the given set.
func FlagMistake(err error, flags *pflag.FlagSet) error {
	var unknown *pflag.NotExistError
	var invalid *pflag.InvalidValueError
	var missing *pflag.ValueRequiredError
	var malformed *pflag.InvalidSyntaxError
	switch {
	case errors.As(err, &malformed):
		return fmt.Errorf("bad flag syntax: %s", wording.Excerpt(malformed.GetSpecifiedFlag()))
	case errors.As(err, &unknown) && unknown.GetSpecifiedShortnames() != "":
		return fmt.Errorf("unknown flag -%s", unknown.GetSpecifiedName())
	case errors.As(err, &unknown):
		var names []string
		flags.VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
		name := "--" + wording.Excerpt(unknown.GetSpecifiedName())
		return fmt.Errorf("unknown flag %s%s", name, DidYouMean(name, names))
	case errors.As(err, &missing):
		return fmt.Errorf("--%s needs a value", missing.GetFlag().Name)
	case errors.As(err, &invalid):
		f := invalid.GetFlag()
		value := wording.Excerpt(invalid.GetValue())
		if _, isSize := f.Value.(withUnits); isSize {
			return fmt.Errorf("--%s %q: give a whole number of bytes, or a size such as 500kB or 2GiB", f.Name, value)
		}
		if unit, _ := pflag.UnquoteUsage(f); f.Value.Type() == "int" && unit == strings.ToUpper(unit) && unit != "NUMBER" {
			return fmt.Errorf("--%s %q: give a whole number of %s", f.Name, value, strings.ToLower(unit))
		}
		if wanted := wantedValues[f.Value.Type()]; wanted != "" {
			return fmt.Errorf("--%s %q: %s", f.Name, value, wanted)
		}
		return fmt.Errorf("--%s %q: %w", f.Name, value, invalid.Unwrap())
	}
	return err
}

// Copied describes the size of a copied tree, such as "5 nodes and 1 session".
func Copied(nodes, sessions int64) string {
	return wording.Plural(int(nodes), "node") + " and " + wording.Plural(int(sessions), "session")
}

// Failed returns an error that ends the process because something failed, or nil if err is nil.
func Failed(err error) error {
	if err == nil {
		return nil
	}
	return Exit(StatusFailed, err)
}

// PlainWords returns the text of err, with an explanation for operating system errors that tell users too little.
func PlainWords(err error) string { return wording.Explain(err) }

// ListenOnAll names the setting that a server needs if the address at which others reach it is not one of its machine's
// own addresses.
const ListenOnAll = wording.ListenOnAll
