package access

import (
	"fmt"
	"regexp"
	"strings"
)

// Doubt is a part of a rule that is probably a mistake. It causes only a warning, because earlier versions accepted it,
// and because removing a user must not prevent a reload.
type Doubt struct {
	Rule      string // the rule's path
	What, Fix string // neither quotes anything that may be a password
}

// Logins says which SASL names clients can have.
type Logins struct {
	IsUser   func(name string) bool
	Kerberos bool // with Kerberos, clients can have names that the server cannot list
}

// subjectForm matches the subjects of certificates as the server writes them (RFC 2253).
var subjectForm = func() *regexp.Regexp {
	const (
		edge      = `([^,=+<>#;"\\ ]|\\.)`
		value     = `(` + edge + `((` + edge + `| )*` + edge + `)?)?`
		attribute = `((CN|C|L|ST|STREET|O|OU|UID|DC)=` + value + `|[A-Z0-9.]+=#[0-9a-f]+)`
	)
	return regexp.MustCompile(`^` + attribute + `([,+]` + attribute + `)*$`)
}()

// Doubts returns the probable mistakes in the rules: identities that no client can have, and paths that look like a
// list of paths.
func (r *Rules) Doubts(logins Logins) (doubts []Doubt) {
	if r == nil {
		return nil
	}
	for _, rule := range r.list {
		if strings.Contains(rule.Path, ",/") || strings.Contains(rule.Path, ", /") {
			doubts = append(doubts, Doubt{rule.Path, "this is one path, with a comma in a name", "write a rule for each path"})
		}
		check := func(key string, members []Member) {
			for i, m := range members {
				if what, fix := m.doubt(logins); what != "" {
					doubts = append(doubts, Doubt{rule.Path, fmt.Sprintf("no client can have identity %d in %s: %s", i+1, key, what), fix})
				}
			}
		}
		check("write", rule.Write)
		check("read", rule.Read)
	}
	return doubts
}

// doubt returns why no client can have the identity and how to fix it, or "".
func (m *Member) doubt(logins Logins) (what, fix string) {
	switch {
	case m.Scheme == "x509" && !subjectForm.MatchString(m.ID):
		return "the server writes subjects in another form", `write it like "x509:CN=monitor,O=example", as 'zabkeeper whoami' prints it`
	case m.Scheme != "sasl" || logins.IsUser(m.ID):
		return "", ""
	case strings.Contains(m.ID, ","):
		return "it has a comma", `give each identity its own quotation marks, as in ["sasl:kafka", "sasl:search"]`
	case strings.Contains(m.ID, ":"):
		return "something follows the user's name", `write it like "sasl:kafka", without a password or permissions`
	case !logins.Kerberos:
		return fmt.Sprintf("there is no SASL user %q", m.ID), "correct the name, or add the user"
	}
	return "", ""
}
