package server

import (
	"maps"
	"path/filepath"
	"slices"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

// This file warns of values to which other programs give a meaning, but which the server takes literally.

// unexpandedVariableWarnings returns a warning for each token or password of a key store that looks like a reference to a
// variable. The warnings do not quote it, because it is used as it is. For those of users, see placeholderWarnings.
func unexpandedVariableWarnings(c *config.Config) (warnings config.Problems) {
	passwords := map[string]string{"join_token": c.JoinToken}
	for table, files := range map[string]*config.Certificates{
		"tls":        &c.TLS.Certificates,
		"server_tls": &c.ServerTLS.Certificates,
		"http_tls":   &c.HTTPTLS.Certificates,
		"admin_tls":  &c.AdminTLS.Certificates,
	} {
		passwords[table+".password"] = files.Password
		passwords[table+".trusted_password"] = files.TrustedPassword
	}
	for table, roles := range map[string]*config.Roles{"tls": &c.TLS.Roles, "server_tls": &c.ServerTLS.Roles} {
		passwords[table+".dial_password"] = roles.DialPassword
		passwords[table+".accept_trusted_password"] = roles.AcceptTrustedPassword
	}
	for _, key := range slices.Sorted(maps.Keys(passwords)) {
		if passwords[key] != "" && sasl.IsPlaceholder(passwords[key]) {
			warnings = append(warnings, config.Problem{
				Value: key,
				What:  "this looks like a variable, but the server expands none, so that text itself is the password",
				Fix:   "write the real password into the file",
			})
		}
	}
	return warnings
}

// dashLogFileWarnings returns a warning for each log that would go to a file with the name "-".
func dashLogFileWarnings(c *config.Config) (warnings config.Problems) {
	for _, log := range []struct{ key, file string }{{"log.file", c.Log.File}, {"audit_log", c.AuditLog}} {
		if filepath.Base(log.file) == "-" {
			warnings = append(warnings, config.Problem{
				Value: log.key,
				What:  "- names a file here, not standard output",
				Fix:   "write /dev/stdout, or choose another name",
			})
		}
	}
	return warnings
}
