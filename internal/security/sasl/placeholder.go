package sasl

import "regexp"

// placeholder matches blank text, and a variable in the notation of shells, Kubernetes or templates. A real password may
// begin with a dollar sign too, so $NAME counts only if it is in capitals, and has an underscore or a word for a password.
var placeholder = regexp.MustCompile(`^\s*(|\$\{.+\}|\$\(.+\)|\{\{.+\}\}|\$[A-Z0-9_]*(_[A-Z]|PASS|SECRET)[A-Z0-9_]*)\s*$`)

// IsPlaceholder reports whether a password is what a template leaves behind if its variable is unset or not expanded.
// Anyone can guess such a password.
func IsPlaceholder(password string) bool { return placeholder.MatchString(password) }
