package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// MisplacedSettings returns a warning for each entry below a header such as [sasl.users] whose name is that of a
// top-level setting. A setting that is appended to the file ends up there, and would become a user. If the name is
// "include" or has an underscore, it is a mistake instead.
func (s *SASL) MisplacedSettings() Problems { return s.misplaced }

// findSettingsAmongUsers notes the misplaced settings in one file (see MisplacedSettings), and returns those that are mistakes.
func (c *Config) findSettingsAmongUsers(file string, flat map[string]any, lines map[string]int) (mistakes Problems) {
	for _, table := range c.settings() {
		if _, hasFreeKeys := table.field.(*map[string]string); !hasFreeKeys {
			continue
		}
		header, exists := findHeader(lines, table.key)
		if !exists {
			// The table has no header. Its users, if any, are in an inline table or have dotted keys.
			continue
		}
		// If the value is not a table, the method assign reports that.
		users, _ := flat[table.key].(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(users)) {
			if _, isText := users[name].(string); !isText || !c.isTopLevelText(name) {
				continue
			}
			what := fmt.Sprintf("this setting has no effect below [%s], where it is a user whose password is its value", table.key)
			fix := moveToTop(name, lines) + "; if you mean a user, write the users as an inline table, as dotted keys, or in a JAAS file"
			// A real user is very unlikely to have such a name, and the setting may be a protection, such as access_file.
			if name == "include" || strings.Contains(name, "_") {
				mistakes.add(file, lines[header+name], name, what, fix)
			} else {
				c.SASL.misplaced.add(file, lines[header+name], name, what, fix)
			}
		}
	}
	return mistakes
}

// isTopLevelText reports whether name is a setting that belongs outside all sections, and whose value is written in
// quotation marks.
func (c *Config) isTopLevelText(name string) bool {
	for _, s := range c.settings() {
		switch s.field.(type) {
		case *string, *time.Duration:
			if s.key == name && !strings.Contains(name, ".") {
				return true
			}
		}
	}
	return false
}

// headerNoise is what a header may have besides the name of its table.
var headerNoise = strings.NewReplacer(" ", "", "\t", "", `"`, "", "'", "")

// findHeader returns the prefix that keyLines has given to the keys below the header of a table.
func findHeader(lines map[string]int, table string) (prefix string, exists bool) {
	for key := range lines {
		if headerNoise.Replace(key) == table+"." {
			return key, true
		}
	}
	return "", false
}
