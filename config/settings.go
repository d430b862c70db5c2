package config

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
)

// setting connects a key with a field of Config. The member 'field' points to that field, whose type is the type of the
// value. Numbers and durations must be between 'lowest' and 'highest'.
type setting struct {
	key             string
	field           any // *string, *bool, *int, *int64, *uint32, *float64, *time.Duration, *[]string, *Subjects, *map[string]string
	lowest, highest int64
	choices         []string
}

func (c *Config) settings() []setting { return settingsIn("", reflect.ValueOf(c).Elem()) }

// settingsIn lists the fields of a struct that have a key. The argument 'table' is the name of the struct's table in
// the file, followed by a dot.
func settingsIn(table string, structValue reflect.Value) (all []setting) {
	for i := range structValue.NumField() {
		field, value := structValue.Type().Field(i), structValue.Field(i)
		key, hasKey := field.Tag.Lookup("toml")
		switch {
		case field.Anonymous:
			all = append(all, settingsIn(table, value)...)
		case value.Kind() == reflect.Struct:
			all = append(all, settingsIn(key+".", value)...)
		case hasKey:
			s := setting{key: table + key, field: value.Addr().Interface()}
			if lowest, highest, limited := strings.Cut(field.Tag.Get("range"), ","); limited {
				s.lowest, s.highest = parseLimit(lowest), parseLimit(highest)
			}
			if choices := field.Tag.Get("choices"); choices != "" {
				s.choices = strings.Split(choices, ",")
			}
			all = append(all, s)
		}
	}
	return all
}

// parseLimit reads a limit from a tag: a duration, a number, or a number such as 1<<20.
func parseLimit(text string) int64 {
	if d, err := time.ParseDuration(text); err == nil {
		return int64(d)
	}
	number, shift, _ := strings.Cut(text, "<<")
	n, err := strconv.ParseInt(number, 10, 64)
	invariant.Assert(err == nil, "the limit %s of a setting: %v", text, err)
	bits, _ := strconv.Atoi(shift) // 0 without a shift
	return n << bits
}

// Changed returns the keys of the settings that differ between a and b, without those in the list 'except'.
func Changed(a, b *Config, except ...string) (keys []string) {
	now := b.settings()
	for i, s := range a.settings() {
		if !reflect.DeepEqual(s.field, now[i].field) && !slices.Contains(except, s.key) {
			keys = append(keys, s.key)
		}
	}
	if !reflect.DeepEqual(a.ServerLogin, b.ServerLogin) {
		keys = append(keys, serverLoginPrefix+"*")
	}
	return keys
}

// DescribeChanged returns the settings that differ from the defaults, for a log. Only numbers, durations and switches
// have their values, because a text may be a secret.
func DescribeChanged(c *Config) (texts []string) {
	fields := map[string]any{}
	for _, s := range c.settings() {
		fields[s.key] = s.field
	}
	for _, key := range Changed(Defaults(), c) {
		switch field := fields[key].(type) {
		case *bool, *int, *int64, *uint32, *float64, *time.Duration:
			texts = append(texts, fmt.Sprintf("%s=%v", key, reflect.ValueOf(field).Elem().Interface()))
		default:
			texts = append(texts, key)
		}
	}
	return texts
}
