package nodeoptions

import (
	"net"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/loopback"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/authtolocal"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/kerberos"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/realms"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ClientRules returns the TLS, mTLS and logins that a server requires of clients on other machines.
func ClientRules(c *config.Config) wire.ClientRules {
	host, _, _ := net.SplitHostPort(c.ClientAddress)
	onlyTLS := c.TLS.DemandedOfOthers() || c.TLS.Address != "" && loopback.Is(host)
	return wire.ClientRules{TLS: onlyTLS, Certificate: onlyTLS && c.TLS.Clients == "need", Logins: c.EnforceAuth}
}

// AuthOptions returns how clients can log in, except for the policy.
func AuthOptions(c *config.Config) (auth.Options, error) {
	o := auth.Options{
		NoDigest:        !c.DigestEnabled,
		DigestAlgorithm: c.DigestAlgorithm,
		Ensemble:        c.EnsembleNames,
		Enforce:         c.EnforceAuth,
		SASL:            c.SASL.Known(),
		SASLAnyUser:     c.SASL.AnyUser,
		KeepRefused:     c.SASL.AllowFailed,
		X509:            c.X509.Enabled,
	}
	if s := &c.SASL; s.Keytab != "" {
		m, err := newKerberos(s)
		if err != nil {
			return o, err
		}
		o.Mechanisms = append(o.Mechanisms, m)
	}
	return o, nil
}

// newKerberos returns the mechanism for settings with a keytab.
func newKerberos(s *config.SASL) (*kerberos.Mechanism, error) {
	// Loading the settings has already warned about invalid rules. Without rules, the server refuses principals of
	// other realms.
	rules, _ := authtolocal.Parse(s.AuthToLocal)
	return kerberos.New(kerberos.Options{
		Keytab:       s.Keytab,
		Principal:    s.Principal,
		RemoveHost:   s.RemoveHost,
		RemoveRealm:  s.RemoveRealm,
		Rules:        rules,
		KeepUnmapped: s.KeepUnmappedNames,
	})
}

// KerberosNameSettings returns what the settings say about the names of Kerberos principals.
func KerberosNameSettings(s *config.SASL) realms.Settings {
	rules, _ := authtolocal.Parse(s.AuthToLocal) // loading the settings has already warned about invalid rules
	settings := realms.Settings{
		Mode:      realms.Mapped,
		HasRules:  s.Keytab != "" && len(rules) > 0,
		Renames:   s.AuthToLocal != authtolocal.Default,
		ByDefault: s.NamesByDefault,
	}
	if s.KeepUnmappedNames {
		settings.Mode = realms.Both
	}
	return settings
}
