package reload

import "slices"

// PolicyKeys are the settings that make up the policy: the users, passwords and access rules.
var PolicyKeys = []string{
	"access_file",
	"super_digest",
	"backup_users",
	"x509.super_user",
	"sasl.users",
	"sasl.old_passwords",
	"sasl.jaas_file",
	"sasl.jaas_section",
	"sasl.super_users",
	"sasl.super_password",
}

// Keys are the settings that a reload applies. All others need a restart. For "include", only the
// included settings matter. The page of settings is generated from this list.
var Keys = slices.Concat(PolicyKeys, []string{"log.level", "include"})
