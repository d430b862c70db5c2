package config

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/internal/settings/tomldepth"
	"github.com/zabkeeper/zabkeeper/wire"
)

// accessBytesMax limits the file of access rules. That is enough for a few thousand rules.
const accessBytesMax = 256 << 10

const ruleExample = `begin each rule with a line like ["/teams/kafka"]`

// AccessRules reads AccessFile. It returns nil if there is none.
func (c *Config) AccessRules() (*access.Rules, error) {
	if c.AccessFile == "" {
		return nil, nil
	}
	text, err := readFile(c.AccessFile)
	if err != nil {
		return nil, err
	}
	f := &accessFile{c: c, lines: strings.Split(string(text), "\n")}
	tables := f.decode(text)
	var rules []access.Rule
	for _, path := range slices.Sorted(maps.Keys(tables)) {
		rules = append(rules, f.rule(path, tables[path]))
	}
	// A file without rules is an error, because it may have been truncated by accident.
	if len(rules) == 0 && len(f.problems) == 0 {
		f.add(0, "", "the file has no rules", ruleExample+", or remove access_file and restart the server")
	}
	if len(f.problems) > 0 {
		slices.SortStableFunc(f.problems, func(a, b Problem) int { return a.Line - b.Line })
		return nil, f.problems
	}
	return access.New(rules), nil
}

// accessFile collects the mistakes in a file of access rules. Their messages never quote an identity that contains a
// password or its hash.
type accessFile struct {
	c        *Config
	lines    []string
	problems Problems
}

func (f *accessFile) add(line int, value, what, fix string) {
	f.problems.add(f.c.AccessFile, line, value, what, fix)
}

var (
	quotedOrComment = regexp.MustCompile(`"(\\.|[^"\\])*"|'[^']*'|#.*`)
	comment         = regexp.MustCompile(`^\s*#`)
)

// decode returns the file's tables by their names, or nil.
func (f *accessFile) decode(text []byte) (tables map[string]any) {
	if len(text) > accessBytesMax {
		f.add(0, "", fmt.Sprintf("the file has %d bytes, the limit is %d", len(text), accessBytesMax), "combine rules, or shorten comments")
		return nil
	}
	for i, line := range f.lines {
		bare := quotedOrComment.ReplaceAllString(line, "")
		if strings.Count(bare, ".")+strings.Count(bare, "{") > keyDotsMax { // see settingsBytesMax
			f.add(i+1, "", "quotation marks are missing, or tables are nested", `write lists like ["ip:10.0.3.0/24"]`)
			return nil
		}
	}
	if line := tomldepth.TooDeep(text); line > 0 {
		f.add(line, "", "tables or lists are nested too deeply", ruleExample)
		return nil
	}
	_, err := toml.Decode(string(text), &tables)
	if parseErr, ok := errors.AsType[toml.ParseError](err); ok {
		line := f.lines[min(max(parseErr.Position.Line, 1), len(f.lines))-1]
		fix := ruleExample + `, and write lists like write = ["sasl:kafka"]`
		if oddity := textfile.Oddity(line); oddity != "" {
			fix = "the line has " + oddity
		}
		f.add(parseErr.Position.Line, "", parseErr.Message, fix)
		return nil
	}
	if err != nil {
		f.add(0, "", err.Error(), ruleExample)
		return nil
	}
	return tables
}

// lineOf returns the number of the first line, at or after the line number 'from', that contains one of the texts. It
// is needed because the decoder does not report lines. If there is no such line, it returns that starting number.
func (f *accessFile) lineOf(from int, texts ...string) int {
	for i := max(from, 1); i <= len(f.lines); i++ {
		line := f.lines[i-1]
		if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(line, text) }) && !comment.MatchString(line) {
			return i
		}
	}
	return from
}

func (f *accessFile) lineOfString(from int, text string) int {
	return f.lineOf(from, `"`+text+`"`, `'`+text+`'`)
}

func (f *accessFile) rule(path string, value any) access.Rule {
	rule := access.Rule{Path: path}
	table, isTable := value.(map[string]any)
	if !isTable || !strings.HasPrefix(path, "/") {
		f.add(f.lineOf(0, path), path, "not a rule for an absolute path", ruleExample)
		return rule
	}
	header := f.lineOfString(0, path)
	if what, fix := wrongRulePath(path); what != "" {
		f.add(header, path, what, fix)
	}
	for _, key := range slices.Sorted(maps.Keys(table)) {
		line := f.lineOf(header+1, key+" ", key+"=", key+"\t")
		switch key {
		case "write":
			rule.Write = f.members(line, key, table[key])
		case "read":
			rule.Read = f.members(line, key, table[key])
			if path == access.SystemPath && len(rule.Read) > 0 {
				f.add(line, key, "all clients must be able to read "+path, "remove the list")
			}
		case "trial":
			trial, ok := table[key].(bool)
			if !ok {
				f.add(line, key, "not true or false", "write true or false")
			}
			rule.Trial = trial
		default:
			f.add(line, key, "unknown key", "a rule has the keys write, read and trial")
		}
	}
	return rule
}

// wrongRulePath returns what is wrong with the path of a rule and how to fix it, or "" if nothing is. It also refuses valid
// paths that are probably typing errors, because such a rule would silently protect nothing.
func wrongRulePath(path string) (what, fix string) {
	switch oddity := textfile.Oddity(path); {
	case wire.CheckPath([]byte(path)) != wire.OK:
		return "not a valid path", "write it like /teams/kafka, without a slash at the end"
	case oddity != "":
		return "the path has " + oddity, "type it again"
	case strings.TrimSpace(path) != path:
		return "the path ends with a space", "remove it"
	case strings.Contains(path, "*"):
		return "there are no wildcards", "a rule applies to everything below its path"
	case strings.HasPrefix(path, access.SystemPath+"/"):
		return "there can be no rule below " + access.SystemPath, "name those who may change quotas in a rule for " + access.SystemPath
	}
	return "", ""
}

func (f *accessFile) members(line int, key string, value any) (members []access.Member) {
	var texts []string
	if what := assignStrings(&texts, value); what != "" {
		f.add(line, key, what, `write a list like ["sasl:kafka", "ip:10.0.3.0/24"]`)
	}
	for i, text := range texts {
		m, err := access.ParseMember(text)
		fix := `write identities like "sasl:kafka", "x509:CN=monitor,O=example", "digest:bob:HASH" or "ip:10.0.3.0/24"`
		if err == nil {
			err = f.c.checkMember(&m)
			fix = cmp.Or(f.c.howToEnable(m.Scheme), fix)
		}
		if err != nil {
			f.add(f.lineOfString(line, text), "", fmt.Sprintf("identity %d in %s: %v", i+1, key, err), fix)
		}
		members = append(members, m)
	}
	return members
}

// digestBytes are the lengths of the hashes by digest_algorithm.
var digestBytes = map[string]int{"SHA1": 20, "SHA256": 32, "SHA512": 64}

// howToEnable returns advice for a scheme that this server does not accept, and otherwise "".
func (c *Config) howToEnable(scheme string) string {
	switch {
	case scheme == "sasl" && !c.SASL.Known():
		return "give the server users or a keytab in [sasl], or in a JAAS file"
	case scheme == "x509" && !c.X509.Enabled:
		return "set x509.enabled = true, or in a zoo.cfg add X509AuthenticationProvider"
	case scheme == "digest" && !c.DigestEnabled:
		return "set digest_enabled = true, in a zoo.cfg DigestAuthenticationProvider.enabled"
	}
	return ""
}

// checkMember returns an error if no client of this server can have the identity.
func (c *Config) checkMember(m *access.Member) error {
	if c.howToEnable(m.Scheme) != "" {
		return fmt.Errorf("the server's settings do not enable the scheme %s", m.Scheme)
	}
	if strings.TrimSpace(m.ID) != m.ID {
		return errors.New("the ID begins or ends with a space")
	}
	if m.Scheme != "digest" {
		return nil
	}
	_, text, _ := strings.Cut(m.ID, ":")
	hash, err := base64.StdEncoding.DecodeString(text)
	if want, known := digestBytes[c.DigestAlgorithm]; err != nil || known && len(hash) != want {
		return fmt.Errorf("after the user comes no %s hash in base64; never write the password itself", c.DigestAlgorithm)
	}
	return nil
}
