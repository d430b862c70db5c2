package config

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl/authtolocal"
)

const (
	authToLocalKey  = "security.auth_to_local"
	keepUnmappedKey = "kerberos.keepUnmappedNames"
	trustedRealms   = "clients of every realm that the KDC trusts can log in"
	authToLocalFix  = "write rules like RULE:[1:$1@$0](.*@EXAMPLE.ORG)s/@.*// DEFAULT"
)

// kerberosNames sets how Kerberos principals are mapped to user names (the auth_to_local rules).
//
// Rules that it cannot parse are ignored, which admits fewer clients. They are a mistake only together with keepUnmappedKey, which
// confirms them (design note "Kerberos principals keep their rights").
func (z *zooCfg) kerberosNames(read func(string) ([]byte, error)) {
	s := &z.config.SASL
	if s.Keytab == "" {
		return
	}
	written := z.values[authToLocalKey]
	s.AuthToLocal = authtolocal.Default
	if written.key != nil {
		s.AuthToLocal = written.value
	}
	s.NamesByDefault = !z.has(keepUnmappedKey)
	s.KeepUnmappedNames = z.isOn(keepUnmappedKey)
	rules, err := authtolocal.Parse(s.AuthToLocal)
	renames := len(rules) > 0 && s.AuthToLocal != authtolocal.Default
	lenient := z.lenientRemoval()
	switch {
	case err != nil && z.has(keepUnmappedKey):
		z.problem(written.property, err.Error(), authToLocalFix)
	case err != nil:
		z.warn(written.property, "all rules are ignored, and clients of other realms are refused: "+err.Error(), authToLocalFix)
	case renames && lenient != "":
		s.AuthToLocal = ""
		z.warn(written.property, "all rules are ignored, and clients of other realms are refused, because ZooKeeper reads "+lenient+" as off",
			"write exactly "+lenient+"=true; without that line, clients get ZooKeeper's longer names, and your ACLs must contain those")
	case written.key == nil && !z.has(keepUnmappedKey):
		z.warn(z.values[jaasKey].property, trustedRealms+", as in ZooKeeper",
			"write "+authToLocalKey+"=DEFAULT to confirm that; once no ZooKeeper reads this file, an empty value admits only the server's realm")
	case renames && s.NamesByDefault:
		z.warn(written.property, trustedRealms+", and get only their mapped names, as in ZooKeeper",
			"write "+keepUnmappedKey+"=false to confirm ZooKeeper's rights, or true if your ACLs or superUser have unmapped names")
	}
	z.checkDefaultRealm(read)
}

// lenientRemoval returns a key that removes the realm or host from principals here, although ZooKeeper reads it as off.
// It returns "" if there is none. Together with auth_to_local rules, such a key could give a client of another realm
// the name of a local user.
func (z *zooCfg) lenientRemoval() string {
	for _, name := range []string{"kerberos.removeRealmFromPrincipal", "kerberos.removeHostFromPrincipal"} {
		if v := z.values[name]; v.parsed == true && (v.prefixed || v.value != "true") {
			return name
		}
	}
	return ""
}

var defaultRealmLine = regexp.MustCompile(`(?m)^\s*default_realm\s*=\s*"?([^\s"]+)`)

// checkDefaultRealm warns if the rule DEFAULT shortens different names here than in ZooKeeper. Here it applies to the
// realm of the server's principal, and in ZooKeeper to Kerberos's default realm.
func (z *zooCfg) checkDefaultRealm(read func(string) ([]byte, error)) {
	s := &z.config.SASL
	_, own, _ := strings.Cut(s.Principal, "@")
	shortens := strings.Contains(s.AuthToLocal, authtolocal.Default) && (s.RemoveHost || s.RemoveRealm)
	if own == "" || !shortens {
		return
	}
	realm := z.system["java.security.krb5.realm"].value
	text, _ := read(cmp.Or(z.system["java.security.krb5.conf"].value, "/etc/krb5.conf")) // the file is optional
	if line := defaultRealmLine.FindSubmatch(text); line != nil {
		realm = cmp.Or(realm, string(line[1]))
	}
	if realm != "" && realm != own {
		z.warn(z.values[jaasKey].property,
			fmt.Sprintf("the rule DEFAULT shortens the names of the server's realm %s, but in ZooKeeper those of the default realm %s", own, realm),
			"write rules that name the realm in "+authToLocalKey+", without DEFAULT")
	}
}
