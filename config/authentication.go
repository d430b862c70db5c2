package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl/authtolocal"
)

// SASL says who may log in.
type SASL struct {
	Enabled bool              `toml:"enabled"` // allow sasl identities in ACLs even if there are no users
	Users   map[string]string `toml:"users"`   // passwords by name
	// OldPasswords are also accepted, so that clients can change to the passwords in Users one at a time.
	OldPasswords map[string]string `toml:"old_passwords"`
	// JAASFile has more users, as ZooKeeper's DigestLoginModule expects them. The loaders
	// add them to Users.
	JAASFile      string   `toml:"jaas_file"`
	JAASSection   string   `toml:"jaas_section"`
	SuperUsers    []string `toml:"super_users"`
	AnyUser       string   `toml:"any_user"`
	SuperPassword string   `toml:"super_password"` // the password of the user "super"; overrides the one in Users
	AllowFailed   bool     `toml:"allow_failed"`

	Keytab      string `toml:"keytab"`
	Principal   string `toml:"principal"`
	RemoveHost  bool   `toml:"remove_host"`
	RemoveRealm bool   `toml:"remove_realm"`

	AuthToLocal       string `toml:"auth_to_local"`
	KeepUnmappedNames bool   `toml:"keep_unmapped_names"`
	// NamesByDefault is set if a zoo.cfg lacks kerberos.keepUnmappedNames.
	NamesByDefault bool

	misplaced Problems // see MisplacedSettings
}

// X509 configures authentication with client certificates.
type X509 struct {
	Enabled    bool     `toml:"enabled"`
	SuperUsers Subjects `toml:"super_user"`
}

// Subjects are those of certificates. A file has a list of them, or a string, which is one subject whatever commas it has.
type Subjects []string

// Known reports whether the scheme sasl is enabled, so that ACLs may contain its identities.
func (s *SASL) Known() bool {
	return s.Enabled || len(s.Users) > 0 || s.JAASFile != "" || s.Keytab != ""
}

// superName is the user whose password SuperPassword sets.
const superName = "super"

// Passwords returns the passwords of all users who can log in.
func (s *SASL) Passwords() map[string]string {
	users := maps.Clone(s.Users)
	if s.SuperPassword != "" {
		if users == nil {
			users = map[string]string{}
		}
		users[superName] = s.SuperPassword
	}
	return users
}

// loadUsers adds the users or the keytab from JAASFile. The argument 'properties' has the system properties from Java's
// command line, if there is one.
func (s *SASL) loadUsers(read func(string) ([]byte, error), properties javaProperties) (warnings Problems, err error) {
	if s.JAASFile == "" {
		return nil, nil
	}
	text, err := read(s.JAASFile)
	if err != nil {
		return nil, err
	}
	login, err := readJAAS(s.JAASFile, s.JAASSection, text, properties)
	if err != nil {
		return nil, err
	}
	users := login.users
	if login.keytab != "" {
		s.Keytab, s.Principal = login.keytab, login.principal
		locate(s.JAASFile, []*string{&s.Keytab})
	}
	var p Problems
	for _, user := range slices.Sorted(maps.Keys(users)) {
		if _, duplicate := s.Users[user]; duplicate {
			p.add(s.JAASFile, 0, userOption+user, "this user is also in sasl.users", "remove one of them")
		}
	}
	if s.Users == nil && len(users) > 0 {
		s.Users = map[string]string{}
	}
	maps.Copy(s.Users, users)
	for _, user := range slices.Sorted(maps.Keys(login.oldPasswords)) {
		if _, duplicate := s.OldPasswords[user]; duplicate {
			p.add(s.JAASFile, 0, oldUserOption+user, "this user is also in sasl.old_passwords", "remove one of them")
		}
	}
	if s.OldPasswords == nil && len(login.oldPasswords) > 0 {
		s.OldPasswords = map[string]string{}
	}
	maps.Copy(s.OldPasswords, login.oldPasswords)
	return login.warnings, p.orNil()
}

// checkAuthentication finds contradictions between the settings. The function 'line' returns the line of a key.
func (c *Config) checkAuthentication(file string, line func(key string) int, p *Problems) {
	add := func(key, value, what, fix string) { p.add(file, line(key), value, what, fix) }
	schemes := []string{"ip"}
	for _, s := range []struct {
		scheme  string
		enabled bool
	}{{"digest", c.DigestEnabled}, {"sasl", c.SASL.Known()}, {"x509", c.X509.Enabled}} {
		if s.enabled {
			schemes = append(schemes, s.scheme)
		}
	}
	for _, scheme := range c.EnforceAuth {
		what, fix := "unknown authentication scheme", "use sasl or x509"
		switch scheme {
		case "sasl":
			what, fix = "sasl is enforced, but there are no users", "set sasl.users or sasl.jaas_file"
		case "digest":
			what, fix = "digest is enforced but not enabled", "use sasl or x509"
		case "x509":
			what, fix = "x509 is enforced but not enabled", "set x509.enabled"
		case "ensemble":
			what, fix = "scheme ensemble provides no identity, so no client could do anything", "remove it"
		}
		if !slices.Contains(schemes, scheme) {
			add("enforce_auth", scheme, what, fix)
		}
	}
	if c.FIPSMode && len(c.SASL.Passwords()) > 0 {
		add("fips_mode", "fips_mode = true", "SASL logins with a password need MD5, which FIPS 140 does not allow",
			"use Kerberos or certificates, or remove it")
	}
	if slices.Contains(c.EnforceAuth, "sasl") && c.SASL.AllowFailed {
		add("sasl.allow_failed", "sasl.allow_failed = true", "failed logins cannot be allowed while sasl is enforced",
			"remove one of the settings")
	}
	if sasl := &c.SASL; sasl.Keytab != "" && (sasl.Principal == "" || sasl.JAASFile == "" && !strings.Contains(sasl.Principal, "@")) {
		add("sasl.keytab", "sasl.principal = "+sasl.Principal, "sasl.keytab needs the server's principal",
			"write it like zookeeper/host.example.org@EXAMPLE.ORG")
	}
	for _, user := range slices.Sorted(maps.Keys(c.SASL.Users)) {
		if user == "" || strings.ContainsAny(user, "@/") {
			add("sasl.users", "sasl.users."+user, "user names cannot contain @ or /", "use a plain name")
		}
	}
	for _, subject := range c.X509.SuperUsers {
		if !strings.Contains(subject, "=") {
			add("x509.super_user", cmp.Or(subject, `""`), "not the subject of a certificate", `write it like "CN=admin,O=example"`)
		}
	}
}

// refuseOpenSchemes reports the enforced schemes that refuse nobody. It is only for TOML files, because ZooKeeper accepts them.
func (c *Config) refuseOpenSchemes(file string, line func(key string) int, p *Problems) {
	admitsAll := map[string]string{"ip": "every client has an address", "digest": "any client can make up a password"}
	for _, scheme := range c.EnforceAuth {
		if why := admitsAll[scheme]; why != "" {
			p.add(file, line("enforce_auth"), scheme, "this scheme keeps no one out, because "+why, "enforce only sasl or x509")
		}
	}
}

// checkAuthToLocal reports unreadable rules in a TOML file. For a zoo.cfg, see kerberosNames.
func (c *Config) checkAuthToLocal(file string, line func(key string) int, p *Problems) {
	if _, err := authtolocal.Parse(c.SASL.AuthToLocal); err != nil {
		p.add(file, line("sasl.auth_to_local"), "sasl.auth_to_local", err.Error(), authToLocalFix)
	}
}
