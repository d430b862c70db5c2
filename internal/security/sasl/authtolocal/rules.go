// Package authtolocal maps Kerberos principals to short names, with the rules of ZooKeeper's setting security.auth_to_local.
//
// A rule is DEFAULT, or RULE:[COMPONENTS:FORMAT](FILTER)s/PATTERN/REPLACEMENT/g, where the filter, the substitution and the g are
// optional. Names decide about access, so Parse refuses a rule that Java would not read, or would read in another way.
package authtolocal

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Default is the rule that maps a principal of the default realm to its first component.
const Default = "DEFAULT"

// Rules are tried in their order. They are safe for concurrent use.
type Rules []rule

type rule struct {
	isDefault    bool
	components   int
	format       string         // $0 is the realm, and $1 the first component
	filter       *regexp.Regexp // nil if the rule has none
	substitution *substitution  // nil if the rule has none
}

var (
	ruleSyntax = regexp.MustCompile(`^(?:DEFAULT|RULE:\[(\d{1,9}):([^\]]*)\](\([^)]*\))?(s/[^/]*/[^/]*/g?)?)`)
	parameter  = regexp.MustCompile(`\$\d*`)
)

// Parse reads a list of rules. Blanks between them are optional.
func Parse(text string) (Rules, error) {
	var rules Rules
	for text = strings.TrimSpace(text); text != ""; text = strings.TrimSpace(text) {
		parts := ruleSyntax.FindStringSubmatch(text)
		if parts == nil {
			return nil, fmt.Errorf("cannot read a rule at '%.60s'", text)
		}
		r, err := newRule(parts[1], parts[2], parts[3], parts[4])
		if err != nil {
			return nil, fmt.Errorf("cannot use %s: %w", parts[0], err)
		}
		rules = append(rules, r)
		text = text[len(parts[0]):]
	}
	return rules, nil
}

func newRule(components, format, filter, substitution string) (rule, error) {
	r := rule{isDefault: components == "", format: format}
	r.components, _ = strconv.Atoi(components) // ruleSyntax has checked it
	for _, p := range parameter.FindAllString(format, -1) {
		if n, err := strconv.Atoi(p[1:]); err != nil || n > r.components {
			return r, fmt.Errorf("%s is neither the realm nor a component", p)
		}
	}
	var filterErr, substitutionErr error
	if filter != "" {
		r.filter, filterErr = compile("^(?:" + filter[1:len(filter)-1] + ")$")
	}
	if substitution != "" {
		r.substitution, substitutionErr = newSubstitution(substitution)
	}
	return r, cmp.Or(filterErr, substitutionErr)
}

// ShortName returns the result of the first rule that applies to a principal, which has at least one component. It returns
// false if none applies, or if that result still contains / or @.
func (rules Rules) ShortName(components []string, realm, defaultRealm string) (string, bool) {
	for _, r := range rules {
		if name, applies := r.apply(components, realm, defaultRealm); applies {
			return name, !strings.ContainsAny(name, "/@")
		}
	}
	return "", false
}

func (r rule) apply(components []string, realm, defaultRealm string) (name string, applies bool) {
	if r.isDefault {
		return components[0], realm == defaultRealm
	}
	if len(components) != r.components {
		return "", false
	}
	values := append([]string{realm}, components...)
	name = parameter.ReplaceAllStringFunc(r.format, func(p string) string {
		n, _ := strconv.Atoi(p[1:]) // newRule has checked it
		return values[n]
	})
	if r.filter != nil && !r.filter.MatchString(name) {
		return "", false
	}
	if r.substitution != nil {
		name = r.substitution.apply(name)
	}
	return name, true
}
