package shellscript

import (
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// Package expand differs from bash in many corner cases. So it only gets the constructs that are known to behave the same,
// and the rest becomes a placeholder. TestAgainstBash compares the two.

// prepare rewrites a word for package expand, and returns the configuration with which to expand it.
func (r *run) prepare(w *syntax.Word) *expand.Config {
	at := r.locate(w)
	w.Parts = r.prepareParts(w.Parts, unquoted)
	return &expand.Config{Env: environment{r, at}}
}

// quoting says whether a part of a word is inside quotation marks.
type quoting int

const (
	unquoted        quoting = iota // outside quotation marks
	inQuotes                       // between double quotes
	inQuotedDefault                // in the word of "${name:-word}" or a similar expansion
)

func (r *run) prepareParts(parts []syntax.WordPart, q quoting) (prepared []syntax.WordPart) {
	for i, part := range parts {
		at := r.locate(part)
		if !r.canExpand(part, q, at) || q != inQuotes && hasUnsupportedTilde(parts, i) {
			r.forgetAssigned(part, at)
			prepared = append(prepared, &syntax.Lit{ValuePos: part.Pos(), ValueEnd: part.End(), Value: literalPrefix(part, q) + r.placeholder(at)})
			continue
		}
		switch p := part.(type) {
		case *syntax.Lit:
			if q != inQuotes {
				prepared = append(prepared, withoutBackslashes(p)...)
				continue
			}
		case *syntax.DblQuoted:
			p.Parts = r.prepareParts(p.Parts, inQuotes)
		case *syntax.ParamExp:
			if p.Exp == nil || p.Exp.Word == nil || !isConditional(p.Exp.Op) {
				break
			}
			if assigns(p.Exp.Word) { // package expand would assign even if the word is not used
				r.forgetAssigned(p.Exp.Word, at)
				p.Exp.Word.Parts = []syntax.WordPart{&syntax.Lit{ValuePos: p.Pos(), ValueEnd: p.End(), Value: r.placeholder(at)}}
			}
			inner := inQuotedDefault
			if q == unquoted {
				inner = unquoted
			}
			p.Exp.Word.Parts = r.prepareParts(p.Exp.Word.Parts, inner)
		}
		prepared = append(prepared, part)
	}
	return prepared
}

// forgetAssigned marks as unknown each variable that the expansions assign, as ${a:=b} and $((a++)) do.
func (r *run) forgetAssigned(expansions syntax.Node, at SourceLine) {
	syntax.Walk(expansions, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.CmdSubst, *syntax.ProcSubst:
			return false
		case *syntax.ParamExp:
			if isAssigning(n) {
				r.set(n.Param.Value, r.placeholder(at), at)
			}
		case *syntax.UnaryArithm:
			if n.Op == syntax.Inc || n.Op == syntax.Dec {
				r.invalidateOperand(n.X, at)
			}
		case *syntax.BinaryArithm:
			if op := n.Op.String(); strings.HasSuffix(op, "=") && !slices.Contains([]string{"==", "!=", "<=", ">="}, op) {
				r.invalidateOperand(n.X, at)
			}
		}
		return true
	})
}

func isAssigning(p *syntax.ParamExp) bool {
	return p.Param != nil && p.Exp != nil && (p.Exp.Op == syntax.AssignUnset || p.Exp.Op == syntax.AssignUnsetOrNull)
}

// assigns reports whether a word has an expansion like ${a:=b}.
func assigns(w *syntax.Word) (found bool) {
	syntax.Walk(w, func(n syntax.Node) bool {
		if p, is := n.(*syntax.ParamExp); is && isAssigning(p) {
			found = true
		}
		return !found
	})
	return found
}

// isSplit reports whether a word has a variable outside quotation marks, which bash may split into several arguments.
func isSplit(w *syntax.Word) bool {
	return slices.ContainsFunc(w.Parts, func(part syntax.WordPart) bool {
		_, is := part.(*syntax.ParamExp)
		return is
	})
}

// hasEmptyQuotes reports whether a word has an empty pair of single or double quotes. Package expand loses such a pair
// if it is next to a blank in a variable's value.
func hasEmptyQuotes(w *syntax.Word) bool {
	return slices.ContainsFunc(w.Parts, func(part syntax.WordPart) bool {
		switch p := part.(type) {
		case *syntax.SglQuoted:
			return p.Value == ""
		case *syntax.DblQuoted:
			return len(p.Parts) == 0
		}
		return false
	})
}

// hasBraces reports whether bash would expand a word into several arguments, as it does with a{b,c}.
func hasBraces(w *syntax.Word) bool {
	if w == nil {
		return false
	}
	var literal strings.Builder
	for _, part := range w.Parts {
		if l, is := part.(*syntax.Lit); is {
			literal.WriteString(l.Value)
		}
	}
	return braces.MatchString(literal.String())
}

var braces = regexp.MustCompile(`\{.*(,|\.\.).*\}`)

// literalPrefix returns the text of a literal up to its first special character. That prefix is enough to tell whether
// the word can be a setting.
func literalPrefix(part syntax.WordPart, q quoting) string {
	l, is := part.(*syntax.Lit)
	if !is || q != unquoted || strings.Contains(l.Value, `\`) {
		return ""
	}
	before, _, _ := strings.Cut(l.Value, "~")
	return before
}

// hasUnsupportedTilde reports whether parts[i] has a tilde that bash may expand. A plain ~ or ~/ at the beginning of
// the word is supported, and does not count.
func hasUnsupportedTilde(parts []syntax.WordPart, i int) bool {
	l, is := parts[i].(*syntax.Lit)
	switch {
	case !is:
		return false
	case strings.Contains(l.Value, ":~"):
		return true
	case i > 0 || !strings.HasPrefix(l.Value, "~"):
		return false
	}
	return !strings.HasPrefix(l.Value, "~/") && (l.Value != "~" || len(parts) > 1)
}

// withoutBackslashes puts each character after a backslash into quotation marks instead.
func withoutBackslashes(l *syntax.Lit) (parts []syntax.WordPart) {
	for text := l.Value; text != ""; {
		before, after, found := strings.Cut(text, `\`)
		if !found || after == "" {
			return append(parts, &syntax.Lit{ValuePos: l.Pos(), ValueEnd: l.End(), Value: text})
		}
		if before != "" {
			parts = append(parts, &syntax.Lit{ValuePos: l.Pos(), ValueEnd: l.End(), Value: before})
		}
		if after[0] != '\n' {
			parts = append(parts, &syntax.SglQuoted{Left: l.Pos(), Right: l.End(), Value: after[:1]})
		}
		text = after[1:]
	}
	return parts
}

// usualEscapes matches the text of $'...' if it has only the usual escapes.
var usualEscapes = regexp.MustCompile(`^([^\\]|\\[ntr\\'"]|\\x[2-7][0-9a-fA-F])*$`)

// quotedEscapes matches a text in which every backslash has the same effect inside double quotes as outside them.
var quotedEscapes = regexp.MustCompile(`^([^\\]|\\["$\\])*$`)

// hasBackslash reports whether a literal in a part has a backslash. The parser has removed those that continue a line.
func hasBackslash(part syntax.WordPart) (found bool) {
	syntax.Walk(part, func(n syntax.Node) bool {
		if l, is := n.(*syntax.Lit); is && strings.Contains(l.Value, `\`) {
			found = true
		}
		return !found
	})
	return found
}

// canExpand reports whether package expand gives the same value for a part as bash, apart from the placeholders in its variables.
func (r *run) canExpand(part syntax.WordPart, q quoting, at SourceLine) bool {
	switch p := part.(type) {
	case *syntax.Lit:
		return q != inQuotedDefault || quotedEscapes.MatchString(p.Value) && !strings.HasPrefix(p.Value, "~")
	case *syntax.SglQuoted:
		return q == unquoted && (!p.Dollar || usualEscapes.MatchString(p.Value))
	case *syntax.DblQuoted:
		return q != inQuotedDefault || !hasBackslash(p) && !p.Dollar
	case *syntax.ParamExp:
		return r.canExpandParameter(p, at)
	case *syntax.ArithmExp:
		return r.isPlainArithmetic(p.X, at)
	}
	return false
}

func (r *run) canExpandParameter(p *syntax.ParamExp, at SourceLine) bool {
	if p.Param == nil || p.Excl || p.Index != nil {
		return false
	}
	value, set := r.lookUp(p.Param.Value, at)
	switch {
	// A conditional expansion can be evaluated only if it is certain whether the value is empty.
	case p.Exp != nil && isConditional(p.Exp.Op):
		return value == "" || strings.TrimFunc(value, isPlaceholder) != ""
	case !p.Length && p.Slice == nil && p.Repl == nil && p.Exp == nil:
		return isKnown(value) || r.variables[p.Param.Value] != nil
	case !isKnown(value):
		return false
	case p.Length:
		// The length of a value with non-ASCII characters depends on the locale.
		return isASCII(value)
	case p.Slice != nil:
		return isASCII(value) && isDecimal(p.Slice.Offset) && (p.Slice.Length == nil || isDecimal(p.Slice.Length))
	case p.Repl != nil:
		pattern, plain := r.plainText(p.Repl.Orig, at)
		with, plainWith := r.plainText(p.Repl.With, at)
		anchored := strings.HasPrefix(pattern, "#") || strings.HasPrefix(pattern, "%")
		if p.Repl.With != nil && strings.Contains(r.locate(p.Repl.With).Text, `\`) {
			return false
		}
		if !plain || !plainWith || anchored || pattern == "" || strings.Contains(with, "&") {
			return false
		}
		return set && value != "" || !strings.Contains(pattern, "*")
	}
	pattern, plain := r.plainText(p.Exp.Word, at)
	switch p.Exp.Op {
	case syntax.RemSmallPrefix, syntax.RemLargePrefix, syntax.RemSmallSuffix, syntax.RemLargeSuffix:
		return plain
	case syntax.UpperFirst, syntax.UpperAll, syntax.LowerFirst, syntax.LowerAll:
		return p.Exp.Word == nil && pattern == "" && isASCII(value)
	default:
		return false
	}
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c > '~' })
}

// escapedPunctuation matches what stands for itself in a pattern.
var escapedPunctuation = regexp.MustCompile(`\\[/ .,:="-]`)

// plainText returns a pattern or a replacement with each escaped punctuation character replaced by "_". The result
// 'plain' reports whether the text is known, and has no special quoting.
func (r *run) plainText(w *syntax.Word, at SourceLine) (text string, plain bool) {
	if w == nil {
		return "", true
	}
	for _, part := range w.Parts {
		special := `\~()'"`
		if quoted, is := part.(*syntax.DblQuoted); is && len(quoted.Parts) == 1 && !quoted.Dollar {
			part = quoted.Parts[0]
			special += "*?[]"
		}
		piece := ""
		switch p := part.(type) {
		case *syntax.Lit:
			piece = escapedPunctuation.ReplaceAllString(p.Value, "_")
		case *syntax.ParamExp:
			if p.Param == nil || p.Excl || p.Length || p.Index != nil || p.Slice != nil || p.Repl != nil || p.Exp != nil {
				return "", false
			}
			piece, _ = r.lookUp(p.Param.Value, at)
		default:
			return "", false
		}
		if !isKnown(piece) || strings.ContainsAny(piece, special) {
			return "", false
		}
		text += piece
	}
	return text, true
}

func isConditional(op syntax.ParExpOperator) bool {
	switch op {
	case syntax.AlternateUnset, syntax.AlternateUnsetOrNull, syntax.DefaultUnset, syntax.DefaultUnsetOrNull,
		syntax.ErrorUnset, syntax.ErrorUnsetOrNull, syntax.AssignUnset, syntax.AssignUnsetOrNull:
		return true
	default:
		return false
	}
}

// decimal matches a number that is not octal, and small enough for any system.
var decimal = regexp.MustCompile(`^(0|[1-9][0-9]{0,14})$`)

func isDecimal(x syntax.ArithmExpr) bool {
	w, is := x.(*syntax.Word)
	return is && decimal.MatchString(w.Lit())
}

// isPlainArithmetic reports whether an expression only computes with decimal numbers. Its variables must hold such
// numbers too, or be empty, because bash would evaluate any other value as a further expression.
func (r *run) isPlainArithmetic(x syntax.ArithmExpr, at SourceLine) bool {
	switch x := x.(type) {
	case *syntax.ParenArithm:
		return r.isPlainArithmetic(x.X, at)
	case *syntax.UnaryArithm:
		if x.Op == syntax.Minus || x.Op == syntax.Plus {
			return r.isPlainArithmetic(x.X, at)
		}
	case *syntax.BinaryArithm:
		switch x.Op {
		case syntax.Add, syntax.Sub, syntax.Mul, syntax.Quo, syntax.Rem, syntax.Shl, syntax.Shr, syntax.Pow,
			syntax.Lss, syntax.Gtr, syntax.Leq, syntax.Geq, syntax.Eql, syntax.Neq, syntax.TernQuest, syntax.TernColon:
			return r.isPlainArithmetic(x.X, at) && r.isPlainArithmetic(x.Y, at)
		default:
		}
	case *syntax.Word:
		return r.isPlainNumber(x, at)
	}
	return false
}

func (r *run) isPlainNumber(w *syntax.Word, at SourceLine) bool {
	if name := w.Lit(); syntax.ValidName(name) {
		value, _ := r.lookUp(name, at)
		return value == "" || decimal.MatchString(strings.TrimPrefix(value, "-"))
	}
	return decimal.MatchString(strings.TrimPrefix(r.value(w), "-"))
}
