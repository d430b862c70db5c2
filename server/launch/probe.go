package launch

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// HealthTarget is where a program on a server's machine asks whether the server serves clients.
type HealthTarget struct {
	Address string
	Dialer  client.Dialer // nil unless the port accepts only TLS
	// AsClient is set if this user may not read the server's settings. The dialer then has the certificate
	// that CLIENT_JVMFLAGS names, or none, instead of the server's own.
	AsClient bool
	// ClientDialer has the certificate that CLIENT_JVMFLAGS names, for a port that refuses the server's own. It may be nil.
	ClientDialer client.Dialer
	// Unusable says why the server's files cannot be used. The server may run all the same, with what it has read earlier.
	Unusable error
}

func (s Startup) healthTarget() (t HealthTarget, err error) {
	p, err := s.resolve()
	if err == nil {
		t.Address, t.Dialer, err = p.ProbeTarget()
	}
	return t, err
}

// targetWithoutFiles needs only the port in the zoo.cfg, for a check that cannot use the other files. It returns the cause
// if the zoo.cfg has no port.
func (s Startup) targetWithoutFiles(cause error) (HealthTarget, error) {
	address, onlyTLS := config.ClientAddress(s.zoocfg, resolver.ThisHost()...)
	if address == "" {
		return HealthTarget{}, cause
	}
	t := HealthTarget{Address: address, Unusable: cause}
	if onlyTLS { // the server is on this machine, and is sent no secrets
		t.Dialer = (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext
	}
	return t, nil
}

// StatusTarget returns where the command 'status' asks the server. A monitoring user may be unable to read myid, passwords
// and keys. For such a user, the port in the zoo.cfg is enough, as it is for ZooKeeper's script.
func (s *Script) StatusTarget() (HealthTarget, error) {
	t, err := s.healthTarget()
	if err == nil {
		if t.Dialer != nil {
			t.ClientDialer, _ = s.clientDialer() // the server's own certificate may do
		}
		return t, nil
	}
	if t, err = s.targetWithoutFiles(err); err != nil {
		return HealthTarget{}, err
	}
	if t.AsClient = errors.Is(t.Unusable, fs.ErrPermission); t.AsClient {
		t.Unusable = nil // the fault is not in the files
	}
	if t.Dialer == nil {
		return t, nil
	}
	if t.Dialer, err = s.clientDialer(); err != nil {
		return HealthTarget{}, err
	}
	return t, nil
}

func (s *Script) clientDialer() (client.Dialer, error) {
	settings, err := s.clientTLS()
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: settings}).DialContext, nil
}

// clientTLS returns TLS settings, with the client certificate that CLIENT_JVMFLAGS names if it names one. The settings
// do not verify the server's certificate, because the server is on this machine and is sent no secrets.
func (s *Script) clientTLS() (*tls.Config, error) {
	c, err := config.LoadZooClient(cmp.Or(s.launch.Variables["ZOOCFGDIR"], filepath.Dir(s.zoocfg)), "")
	if err != nil {
		return nil, err
	}
	if c.TLS.Certificate == "" {
		return &tls.Config{InsecureSkipVerify: true}, nil
	}
	password, _, err := c.TLS.Passwords()
	if err != nil {
		return nil, err
	}
	own, err := certificates.New(certificates.Options{Certificate: c.TLS.Certificate, Password: password})
	if err != nil {
		return nil, err
	}
	settings := own.Client("localhost")
	settings.VerifyConnection = nil
	return settings, nil
}
