package zkscripts

import "strings"

// RequiresLogin reports whether a Java option, whose key begins with -D, makes logins mandatory.
func RequiresLogin(key, value string) bool {
	name := strings.TrimPrefix(key, "-Dzookeeper.")
	return (name == "sessionRequireClientSASLAuth" || name == "enforce.auth.enabled") && strings.EqualFold(value, "true")
}
