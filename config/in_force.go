package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
)

// shownRunesMax limits the text of one value, so that all settings fit into one message between servers.
const shownRunesMax = 400

// Describe returns all settings of c, as 'zabkeeper config show' prints them.
func Describe(c *Config) (all []inforce.Setting) {
	for _, s := range c.settings() {
		all = append(all, describe(s.key, reflect.ValueOf(s.field).Elem().Interface()))
	}
	// Only a zoo.cfg sets these.
	if c.DataLogDir != "" {
		all = append(all, describe("dataLogDir", c.DataLogDir))
	}
	if login := c.ServerLogin; login != nil {
		all = append(all,
			describe(serverLoginPrefix+"learnerRequireSasl", login.Own != nil),
			describe(serverLoginPrefix+"serverRequireSasl", login.Required))
	}
	return all
}

func describe(key string, value any) inforce.Setting {
	s := inforce.Setting{Key: key}
	switch v := value.(type) {
	case map[string]string: // passwords by user
		s.Value = "{}"
		if len(v) > 0 {
			s.Value = "{" + strings.Join(quoted(slices.Sorted(maps.Keys(v))), " = (secret), ") + " = (secret)}"
			s.Hidden = fmt.Sprintf("%q", v)
		}
	case Subjects:
		// One subject is the same setting as a string, which is all that some versions know.
		distinct := slices.Compact(slices.Sorted(slices.Values(v)))
		if len(distinct) <= 1 {
			return describe(key, strings.Join(distinct, ""))
		}
		return describe(key, distinct)
	case []string:
		// No list depends on its order, so the order must not count as a difference.
		v = slices.Sorted(slices.Values(v))
		for i, entry := range v {
			if login, isDigest := strings.CutPrefix(entry, "digest:"); isDigest {
				user, _, _ := strings.Cut(login, ":")
				v[i] = "digest:" + user + ":(secret)"
				s.Hidden += strconv.Quote(entry)
			}
		}
		s.Value = "[" + strings.Join(quoted(v), ", ") + "]"
	case string:
		s.Value = strconv.Quote(v)
		if v != "" && (isSecret(key) || key == "super_digest") {
			s.Value = "(secret)"
			s.Hidden = v
		}
	case time.Duration:
		s.Value = strconv.Quote(v.String())
	default:
		s.Value = fmt.Sprint(v)
	}
	if short := fmt.Sprintf("%.*s", shownRunesMax, s.Value); short != s.Value {
		s.Hidden += s.Value
		s.Value = short + " ..."
	}
	return s
}

func quoted(texts []string) []string {
	for i, text := range texts {
		texts[i] = strconv.Quote(text)
	}
	return texts
}
