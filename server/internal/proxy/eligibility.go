package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// eligibility says which of this server's clients a ZooKeeper can serve through the proxy, with the same result as
// on a direct connection. The proxy refuses all other clients before it answers their handshake, so that they try the
// next server. 'config check' and the proxy both use it.
type eligibility struct {
	plain, encrypted error // why clients without and with TLS are refused; nil if they are not
	// unreachable is set if the ZooKeeper was not found at its address for clients. Operators must correct that before they
	// continue.
	unreachable error
	// retry says that the probe has failed in a way that may be temporary.
	retry bool
}

// isHostPrincipal reports whether a Kerberos principal names a host, so that a server on otherHost may have a different
// principal. It does not compare the name in the principal with the hosts, because a host can have many names.
func isHostPrincipal(principal, ownHost, otherHost string) bool {
	name, _, _ := strings.Cut(principal, "@")
	_, instance, _ := strings.Cut(name, "/")
	return instance != "" && instance != "localhost" && ownHost != otherHost
}

// dialUnlessSelf connects to another server at the given address. It returns an error if the connection turns out to lead to
// ownAddress, where this server listens for the same kind of clients, because a proxy must not connect to itself.
func dialUnlessSelf(ctx context.Context, address, ownAddress string) (net.Conn, error) {
	conn, err := resolver.DialWithin(ctx, forwardTimeout, address)
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err // without the address
	}
	if err != nil {
		return nil, err
	}
	own, err := resolver.ListenAddress(ctx, ownAddress)
	remoteAddr, _ := conn.RemoteAddr().(*net.TCPAddr)
	local := addressOf(conn.RemoteAddr()).IsLoopback() || addressOf(conn.RemoteAddr()) == addressOf(conn.LocalAddr())
	samePort := err == nil && remoteAddr != nil && remoteAddr.Port == own.Port
	if samePort && (remoteAddr.IP.Equal(own.IP) || local && (own.IP == nil || own.IP.IsUnspecified())) {
		_ = conn.Close()
		return nil, errors.New("that is this server's own port")
	}
	return conn, nil
}

// checkReachable returns an error unless another server listens at the given address. If the argument 'leads' is true,
// that server must not report that it is a follower or serves no clients. A missing reply is no error, because a
// ZooKeeper does not answer connections above maxClientCnxns.
func checkReachable(ctx context.Context, address, ownAddress string, leads bool) error {
	conn, err := dialUnlessSelf(ctx, address, ownAddress)
	if err != nil {
		return err
	}
	_ = conn.Close()
	if !leads {
		return nil
	}
	reply, _ := remote.Word(ctx, address, "srvr", askOthersTimeout)
	if r := remote.ParseSrvr(reply).Role; r != "" && r != role.Leader {
		return errors.New("the server there is not the ZooKeeper that leads")
	}
	if strings.Contains(reply, "not currently serving") {
		return errors.New("the server there serves no clients, as with leaderServes=no")
	}
	return nil
}

// certificateAt returns the certificate that another server presents to its clients. It aborts the handshake before the
// other server can demand a client certificate.
func certificateAt(ctx context.Context, address, ownAddress string) (presented *x509.Certificate, err error) {
	conn, err := dialUnlessSelf(ctx, address, ownAddress)
	if err != nil {
		return nil, err
	}
	defer conn.Close() //nolint:errcheck // nothing was sent
	ctx, cancel := context.WithTimeout(ctx, 3*forwardTimeout)
	defer cancel()
	err = socket.ClientTLS(conn, &tls.Config{InsecureSkipVerify: true, //nolint:gosec // clients verify it themselves
		VerifyConnection: func(s tls.ConnectionState) error {
			presented = s.PeerCertificates[0]
			return errors.ErrUnsupported
		}}).HandshakeContext(ctx)
	if presented == nil {
		return nil, err
	}
	return presented, nil
}

// isAcceptedInPlaceOf reports whether each client that accepts this server's certificate also accepts the other one.
func isAcceptedInPlaceOf(other *x509.Certificate, server *tls.Config) bool {
	current, err := server.GetConfigForClient(&tls.ClientHelloInfo{})
	if err != nil || len(current.Certificates) == 0 {
		return false
	}
	own, err := x509.ParseCertificate(current.Certificates[0].Certificate[0])
	if err != nil || own.Equal(other) {
		return err == nil
	}
	hosts := slices.Clone(own.DNSNames)
	for _, ip := range own.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	if len(hosts) == 0 {
		hosts = []string{own.Subject.CommonName}
	}
	return bytes.Equal(own.RawIssuer, other.RawIssuer) && !bytes.Equal(own.RawIssuer, own.RawSubject) &&
		!slices.ContainsFunc(hosts, func(host string) bool { return certificates.ValidFor(other, host) != nil })
}
