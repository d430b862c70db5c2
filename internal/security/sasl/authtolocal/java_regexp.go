package authtolocal

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// ambiguous finds what Go accepts in a pattern, but with another meaning than Java: classes that are nested or intersected,
// escaped digits, \v, the flag U, and a repetition without a minimum.
var ambiguous = regexp.MustCompile(`\[\^?\]?(?:\\.|[^\]\\])*(?:\[|&&)|\\[0-9v]|\(\?[a-z-]*U|\{,`)

// compile compiles one of Java's regular expressions.
func compile(pattern string) (*regexp.Regexp, error) {
	if found := ambiguous.FindString(pattern); found != "" {
		return nil, fmt.Errorf("'%s' is not supported in a pattern", found)
	}
	return regexp.Compile(pattern)
}

// substitution is s/PATTERN/REPLACEMENT/, with an optional g.
type substitution struct {
	pattern  *regexp.Regexp
	template string // the replacement in Go's notation
	global   bool
}

func newSubstitution(text string) (*substitution, error) {
	parts := strings.Split(text, "/")
	pattern, err := compile(parts[1])
	if err != nil {
		return nil, err
	}
	s := &substitution{pattern: pattern, global: parts[3] == "g"}
	// Java also replaces an empty match right after another match, and Go does not.
	if s.global && parts[2] != "" && pattern.MatchString("") {
		return nil, errors.New("g is not supported with a pattern that matches an empty text; remove the g")
	}
	s.template, err = toTemplate(parts[2], pattern.NumSubexp())
	return s, err
}

// replacementToken matches an escaped character, a reference to a group, or any other character.
var replacementToken = regexp.MustCompile(`(?s)\\.|\$0*\d|.`)

// groupsMax is the most groups that a pattern may have. With more, Java would read more than one digit after a $.
const groupsMax = 9

// toTemplate translates a replacement from Java's notation to Go's.
func toTemplate(replacement string, groups int) (string, error) {
	if groups > groupsMax {
		return "", fmt.Errorf("the pattern has %d groups, and the limit is %d", groups, groupsMax)
	}
	var template strings.Builder
	for _, token := range replacementToken.FindAllString(replacement, -1) {
		switch {
		case token == `\`:
			return "", errors.New("the replacement ends with a backslash")
		case token == `\$`:
			template.WriteString("$$")
		case token[0] == '$':
			n, err := strconv.Atoi(token[1:])
			if err != nil || n > groups {
				return "", fmt.Errorf("%s is not the number of a group of the pattern", token)
			}
			fmt.Fprintf(&template, "${%d}", n)
		default:
			template.WriteString(strings.TrimPrefix(token, `\`))
		}
	}
	return template.String(), nil
}

func (s *substitution) apply(name string) string {
	if s.global {
		return s.pattern.ReplaceAllString(name, s.template)
	}
	match := s.pattern.FindStringSubmatchIndex(name)
	if match == nil {
		return name
	}
	return name[:match[0]] + string(s.pattern.ExpandString(nil, s.template, name, match)) + name[match[1]:]
}
