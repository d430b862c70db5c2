package shellscript

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/pattern"
	"mvdan.cc/sh/v3/syntax"
)

// test evaluates the arguments of the builtins '[' and 'test'.
func (r *run) test(args []string, at SourceLine) status {
	switch {
	case !isKnown(strings.Join(args, "")):
	case len(args) < 2:
		return status{ok: len(args) == 1 && args[0] != ""}
	case len(args) == 3 && (args[1] == "=" || args[1] == "==" || args[1] == "!="):
		return status{ok: (args[0] == args[2]) != (args[1] == "!=")}
	case args[0] == "!" && len(args) <= 4:
		s := r.test(args[1:], at)
		s.ok = !s.ok
		return s
	case len(args) == 2 && (args[0] == "-n" || args[0] == "-z"):
		return status{ok: (args[1] == "") == (args[0] == "-z")}
	case len(args) == 2:
		return r.testFile(args[0], args[1], at)
	case len(args) == 3:
		a, errA := strconv.ParseInt(args[0], 10, 64)
		b, errB := strconv.ParseInt(args[2], 10, 64)
		order := cmp.Compare(a, b)
		ok, is := map[string]bool{"-eq": order == 0, "-ne": order != 0, "-lt": order < 0, "-le": order <= 0, "-gt": order > 0,
			"-ge": order >= 0}[args[1]]
		if is && errA == nil && errB == nil {
			return status{ok: ok}
		}
	}
	return status{unknown: &at}
}

// testFile evaluates a file test such as -f. The result is unknown if it could depend on the user or the working directory.
func (r *run) testFile(operator, file string, at SourceLine) status {
	info, err := r.machine.Stat(file)
	switch {
	case file != "" && !filepath.IsAbs(file), len(operator) != 2 || !strings.Contains("defrswx", operator[1:]):
	case errors.Is(err, fs.ErrNotExist):
		return status{}
	case err != nil:
	// Treat every existing file as readable. If this user cannot read it, that causes an error later.
	case operator == "-e", operator == "-r":
		return succeeded
	case operator == "-f":
		return status{ok: info.Mode().IsRegular()}
	case operator == "-d":
		return status{ok: info.IsDir()}
	case operator == "-s":
		return status{ok: info.Size() > 0}
	}
	return status{unknown: &at}
}

// extendedTest evaluates what is between [[ and ]].
func (r *run) extendedTest(x syntax.TestExpr) status {
	at := r.locate(x)
	switch x := x.(type) {
	case *syntax.Word:
		return r.test([]string{r.value(x)}, at)
	case *syntax.ParenTest:
		return r.extendedTest(x.X)
	case *syntax.UnaryTest:
		if x.Op == syntax.TsNot {
			s := r.extendedTest(x.X)
			s.ok = !s.ok
			return s
		}
		if w, is := x.X.(*syntax.Word); is {
			return r.test([]string{x.Op.String(), r.value(w)}, at)
		}
	case *syntax.BinaryTest:
		a, _ := x.X.(*syntax.Word)
		b, _ := x.Y.(*syntax.Word)
		switch {
		case x.Op == syntax.AndTest, x.Op == syntax.OrTest:
			if ok := r.evaluateCondition(r.extendedTest(x.X)); ok != (x.Op == syntax.AndTest) {
				return status{ok: ok}
			}
			return r.extendedTest(x.Y)
		case a == nil || b == nil:
		case x.Op == syntax.TsMatch, x.Op == syntax.TsMatchShort, x.Op == syntax.TsNoMatch:
			s := r.matches(r.value(a), b, x)
			s.ok = s.ok != (x.Op == syntax.TsNoMatch)
			return s
		default:
			return r.test([]string{r.value(a), x.Op.String(), r.value(b)}, at)
		}
	}
	return status{unknown: &at}
}

// matches compares a text with a pattern in a command.
func (r *run) matches(text string, w *syntax.Word, command syntax.Node) status {
	var glob string
	r.tryExpand(w, func(c *expand.Config) (err error) {
		glob, err = expand.Pattern(c, w)
		return err
	})
	if source, err := pattern.Regexp(glob, pattern.EntireString); err == nil && (glob == "*" || isKnown(text+glob)) {
		if expression, err := regexp.Compile(source); err == nil {
			return status{ok: expression.MatchString(text)}
		}
	}
	at := r.locate(command)
	return status{unknown: &at}
}
