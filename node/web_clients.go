package node

import (
	"net"
	"net/http"
	"net/netip"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/node/auth"
)

// WebClient is the sender of an HTTP request, as a client of this server.
type WebClient struct {
	n      *Node
	from   auth.Connection
	remote string
}

// AdmitWebClient returns the sender of a request if a client port would have accepted its connection. Otherwise it logs
// the refusal, and returns it as an auth.RefusalError.
func (n *Node) AdmitWebClient(r *http.Request) (*WebClient, error) {
	w := &WebClient{n: n, from: n.authInfoForHTTPRequest(r), remote: r.RemoteAddr}
	// Do not grant rights according to which local program has sent the request, because all requests from an address
	// share one session.
	w.from.Program = nil
	if refusal := n.clients.AuthorizeAnonymous(auth.Connect, &w.from, w.remote); refusal != nil {
		return nil, refusal
	}
	return w, nil
}

// Address returns the client's address, without a port.
func (w *WebClient) Address() string { return w.from.Address }

// Certificate returns the client's certificate in DER, or "" if it has none.
func (w *WebClient) Certificate() string {
	if t := w.from.TLS; t != nil && len(t.PeerCertificates) > 0 {
		return string(t.PeerCertificates[0].Raw)
	}
	return ""
}

// Connect returns the client's end of a new connection to this server, without a socket.
func (w *WebClient) Connect() (net.Conn, error) {
	ours, theirs := net.Pipe()
	w.n.serveClient(ours, plain, w.from, w.from.Address)
	return theirs, nil
}

// authInfoForHTTPRequest describes the sender of a request.
func (n *Node) authInfoForHTTPRequest(r *http.Request) auth.Connection {
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	theirs, _ := netip.ParseAddrPort(r.RemoteAddr) // after an error, the zero address matches no operator
	theirs, ours := unmapped(theirs), addressOf(local)
	from := n.authInfoForDirectClient(theirs.Addr().String(), func() (netip.AddrPort, netip.AddrPort) { return theirs, ours })
	from.HTTP, from.TLS = true, certificates.AsSeenBy(n.opt.TLS.Config, r.TLS)

	// The request must meet the demands of the client ports that listen on the address at which it arrived. The address
	// matters, because a port on loopback may demand less than the others.
	var all []auth.Port
	add := func(at net.Addr, onlyTLS bool) {
		p := auth.Port{TLS: onlyTLS, Certificate: onlyTLS && certificates.NeedsCertificate(n.opt.TLS.Config)}
		if a := addressOf(at).Addr(); a.IsUnspecified() || a == ours.Addr() {
			from.Ports = append(from.Ports, p)
		}
		all = append(all, p)
	}
	add(n.ClientAddr(), n.opt.TLS.Config != nil && (n.opt.TLS.Required || n.opt.TLS.RequiredRemotely && !from.IsLocal()))
	if at := n.SecureAddr(); at != nil {
		add(at, true)
	}
	switch {
	case len(from.Ports) > 0:
	case ours.Addr().IsLoopback():
		from.Ports = all
	default:
		from.Ports = all[len(all)-1:] // the strictest
	}
	return from
}

func addressOf(a net.Addr) netip.AddrPort {
	tcp, _ := a.(*net.TCPAddr)
	return unmapped(tcp.AddrPort())
}

func unmapped(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}
