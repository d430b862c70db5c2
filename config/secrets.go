package config

import (
	"maps"
	"slices"
	"strings"
)

// This file helps to report a mistake among passwords with its line, and without its text.

// The tables whose keys are user names.
const (
	usersKey        = "sasl.users"
	oldPasswordsKey = "sasl.old_passwords" //nolint:gosec // the name of a setting
)

// isSecret reports whether the value of a key may be a password.
func isSecret(key string) bool {
	return strings.HasPrefix(key, usersKey) || strings.HasPrefix(key, oldPasswordsKey) ||
		strings.HasSuffix(key, "password") || key == "join_token"
}

// mayHavePassword reports whether a line that cannot be decoded may contain a password. In a file with passwords, that
// holds for every line that does not begin with the key of another setting.
func mayHavePassword(text []byte, line int) bool {
	lines := keyLines(text)
	for _, s := range Defaults().settings() {
		if lines[s.key] == line {
			return isSecret(s.key)
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(lines)), isSecret)
}

// describeHiddenMistake describes a line for which mayHavePassword holds, without its text.
func describeHiddenMistake(text []byte, line int) (what, fix string) {
	for key, keyLine := range keyLines(text) {
		if keyLine == line && isSecret(key) {
			return "a password without quotation marks, or another mistake", `write KEY = "PASSWORD"`
		}
	}
	return "a syntax error, whose text is not shown because this file has passwords",
		"write KEY = VALUE or [SECTION], with quotation marks around each text, and commas in a list"
}

// lineOfValue returns the line of a key whose value is invalid. In a table of users, it is the line of the first user
// whose password is not a string, if that user has a line of its own.
func lineOfValue(key string, value any, lines map[string]int) int {
	users, _ := value.(map[string]any)
	first := 0
	for user, password := range users {
		if _, isText := password.(string); isText {
			continue
		}
		for written, line := range lines {
			isUsers := strings.HasPrefix(headerNoise.Replace(written)+".", key+"."+headerNoise.Replace(user)+".")
			if isUsers && (first == 0 || line < first) {
				first = line
			}
		}
	}
	if first == 0 {
		return lines[key]
	}
	return first
}
