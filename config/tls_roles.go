package config

// Roles are optional stores for a server that accepts and dials with different certificates, or trusts different authorities in the
// two roles. Without them, Certificates serves both.
type Roles struct {
	// DialCertificate is the certificate that the server presents when it dials. Certificates.Certificate is then only for accepting.
	DialCertificate  string `toml:"dial_certificate"`
	DialKey          string `toml:"dial_key"`
	DialPassword     string `toml:"dial_password"`
	DialPasswordFile string `toml:"dial_password_file"`
	// AcceptTrusted has the authorities of those who connect. Certificates.Trusted then verifies only the servers that this one dials.
	AcceptTrusted             string `toml:"accept_trusted"`
	AcceptTrustedPassword     string `toml:"accept_trusted_password"`
	AcceptTrustedPasswordFile string `toml:"accept_trusted_password_file"`
}

// Differ reports whether the two roles have different stores.
func (r *Roles) Differ() bool { return r.DialCertificate != "" || r.AcceptTrusted != "" }

func (r *Roles) rolePaths() []*string {
	return []*string{&r.DialCertificate, &r.DialKey, &r.DialPasswordFile, &r.AcceptTrusted, &r.AcceptTrustedPasswordFile}
}

// requireStores reports a key or password whose store is not named. The first store would silently serve that role.
func (r *Roles) requireStores(file, table string, line func(key string) int, p *Problems) {
	for _, s := range []struct{ key, value, storeKey, store string }{
		{"dial_key", r.DialKey, "dial_certificate", r.DialCertificate},
		{"dial_password", r.DialPassword, "dial_certificate", r.DialCertificate},
		{"dial_password_file", r.DialPasswordFile, "dial_certificate", r.DialCertificate},
		{"accept_trusted_password", r.AcceptTrustedPassword, "accept_trusted", r.AcceptTrusted},
		{"accept_trusted_password_file", r.AcceptTrustedPasswordFile, "accept_trusted", r.AcceptTrusted},
	} {
		if s.value != "" && s.store == "" {
			p.add(file, line(table+s.key), table+s.key, "no effect without "+table+s.storeKey, "set that too, or remove this")
		}
	}
}

func (r *Roles) accepting(c Certificates) *Certificates {
	if r.AcceptTrusted != "" {
		c.Trusted, c.TrustedPassword, c.TrustedPasswordFile = r.AcceptTrusted, r.AcceptTrustedPassword, r.AcceptTrustedPasswordFile
	}
	return &c
}

func (r *Roles) dialing(c Certificates) *Certificates {
	if r.DialCertificate != "" {
		c.Certificate, c.Key, c.Password, c.PasswordFile = r.DialCertificate, r.DialKey, r.DialPassword, r.DialPasswordFile
	}
	return &c
}

// Accepting returns the stores with which the server accepts clients.
func (t *TLS) Accepting() *Certificates { return t.accepting(t.Certificates) }

// Dialing returns the stores with which the server dials the client ports of its cluster.
func (t *TLS) Dialing() *Certificates { return t.dialing(t.Certificates) }

// Accepting returns the stores with which the server accepts other servers.
func (s *ServerTLS) Accepting() *Certificates { return s.accepting(s.Certificates) }

// Dialing returns the stores with which the server dials other servers.
func (s *ServerTLS) Dialing() *Certificates { return s.dialing(s.Certificates) }
