package inforce

import "slices"

// publicKeys are the rules and limits that decide whether a client's request succeeds, so that all servers should agree on them. A client
// could find each of them out by trying. The settings about operators, users and joining are not among them for that reason.
var publicKeys = []string{
	"digest_algorithm", "digest_enabled", "enforce_quota", "extended_types", "local_sessions.enabled", "local_sessions.upgrade",
	"read_only_mode", "reconfig_enabled", "skip_acl", "x509.enabled",

	"frame_bytes_max", "max_client_connections", "max_connections", "max_session_timeout", "min_session_timeout", "read_bytes_max",
	"reply_bytes_max", "sessions_bytes_max", "tick_time", "tree_bytes_max", "watches_bytes_max",
}

// Public returns the values of the rules and limits that any client may see, by key.
func Public(settings []Setting) map[string]string {
	values := map[string]string{}
	for _, s := range settings {
		if slices.Contains(publicKeys, s.Key) {
			values[s.Key] = s.Value
		}
	}
	return values
}
