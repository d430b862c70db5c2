package wire

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// ErrEnsembleServer is wrapped by every error of ParseEnsembleServer.
var ErrEnsembleServer = errors.New("invalid server line")

// ServerLineError is an error of ParseEnsembleServer.
type ServerLineError struct{ Line, Problem string }

func (e *ServerLineError) Error() string {
	return fmt.Sprintf("%v: %.200q: %s", ErrEnsembleServer, e.Line, e.Problem)
}

// Unwrap returns ErrEnsembleServer.
func (e *ServerLineError) Unwrap() error { return ErrEnsembleServer }

// hostBytesMax bounds a host. DNS names have at most 253 bytes.
const hostBytesMax = 255

// EnsembleServer is one server as /zookeeper/config, reconfig and zoo.cfg write it:
//
//	server.N=host:quorumPort:electionPort[:role][|more addresses][;[[clientHost:]clientPort][;[secureHost:]securePort]]
type EnsembleServer struct {
	Number       uint32
	Host         string
	QuorumPort   uint16 // leader_port of the node table
	ElectionPort uint16 // server_port of the node table
	Observer     bool
	ClientHost   string // empty: all addresses
	ClientPort   uint16 // 0: not given

	Others     []EnsembleAddress // further addresses at which ZooKeeper's servers reach it (multiAddress.enabled)
	SecureHost string            // for clients with TLS, since ZooKeeper 3.10; empty: all addresses
	SecurePort uint16            // 0: not given
}

// EnsembleAddress is where the other servers of an ensemble reach a server.
type EnsembleAddress struct {
	Host                     string
	QuorumPort, ElectionPort uint16
}

// Quorum returns HOST:PORT where the leader accepts followers.
func (a EnsembleAddress) Quorum() string { return joinPort(a.Host, a.QuorumPort) }

// Election returns HOST:PORT for elections.
func (a EnsembleAddress) Election() string { return joinPort(a.Host, a.ElectionPort) }

// Addresses returns all addresses, the one in the server's own fields first.
func (s *EnsembleServer) Addresses() []EnsembleAddress {
	return append([]EnsembleAddress{{s.Host, s.QuorumPort, s.ElectionPort}}, s.Others...)
}

// String returns the part of the line after "server.N=".
func (s *EnsembleServer) String() string {
	var b strings.Builder
	for i, a := range s.Addresses() {
		if i > 0 {
			b.WriteByte('|')
		}
		fmt.Fprintf(&b, "%s:%d", joinPort(a.Host, a.QuorumPort), a.ElectionPort)
	}
	if s.Observer {
		b.WriteString(":observer")
	} else {
		b.WriteString(":participant")
	}
	if s.ClientPort != 0 || s.SecurePort != 0 {
		b.WriteString(";" + formatClientAddress(s.ClientHost, s.ClientPort))
	}
	if s.SecurePort != 0 {
		b.WriteString(";" + formatClientAddress(s.SecureHost, s.SecurePort))
	}
	return b.String()
}

// Line returns the whole line, in the form that ParseEnsembleServer parses.
func (s *EnsembleServer) Line() string { return fmt.Sprintf("server.%d=%s", s.Number, s) }

func formatClientAddress(host string, port uint16) string {
	switch {
	case port == 0:
		return ""
	case host == "":
		return strconv.Itoa(int(port))
	}
	return joinPort(host, port)
}

// QuorumAddress returns the address of the server's leader_port.
func (s *EnsembleServer) QuorumAddress() string { return s.Addresses()[0].Quorum() }

// ElectionAddress returns the address of the server's server_port.
func (s *EnsembleServer) ElectionAddress() string { return s.Addresses()[0].Election() }

// ClientAddress returns the address for clients, or "" if the line has none. If the server listens on all addresses,
// the host in the result is the one at which the other servers reach it.
func (s *EnsembleServer) ClientAddress() string {
	switch {
	case s.ClientPort == 0:
		return ""
	case s.ClientHost == "" || unspecified(s.ClientHost):
		return joinPort(s.Host, s.ClientPort)
	}
	return joinPort(s.ClientHost, s.ClientPort)
}

// OnlyLocal reports whether another member has the same address for clients, such as 127.0.0.1:12181. Then that address leads to
// this server only on its own machine.
func (s *EnsembleServer) OnlyLocal(members []EnsembleServer) bool {
	for i := range members {
		if other := &members[i]; other.Number != s.Number && s.ClientPort != 0 && other.ClientAddress() == s.ClientAddress() {
			return true
		}
	}
	return false
}

// Anywhere reports whether the host is an unspecified address, such as 0.0.0.0. A server in a container often has such
// an address in its own server line, but other servers cannot reach it at that address.
func (a EnsembleAddress) Anywhere() bool { return unspecified(a.Host) }

func unspecified(host string) bool {
	a, err := netip.ParseAddr(host)
	return err == nil && a.IsUnspecified()
}

func joinPort(host string, port uint16) string {
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return host + ":" + strconv.Itoa(int(port))
}

// ParseEnsembleServer parses a line "server.N=…".
func ParseEnsembleServer(line string) (EnsembleServer, error) {
	key, value, found := strings.Cut(strings.TrimSpace(line), "=")
	number, prefixed := strings.CutPrefix(strings.TrimSpace(key), "server.")
	n, err := strconv.ParseUint(number, 10, 31)
	problem := ""
	s := EnsembleServer{Number: uint32(n)}
	switch {
	case !found || !prefixed:
		problem = "want server.N=host:port:port"
	case err != nil:
		problem = "not a server number"
	default:
		problem = s.parse(strings.TrimSpace(value))
	}
	if problem != "" {
		return EnsembleServer{}, &ServerLineError{line, problem}
	}
	return s, nil
}

// parse parses the part after "server.N=". It returns what is wrong, if anything.
func (s *EnsembleServer) parse(value string) (problem string) {
	addresses, clients, _ := strings.Cut(value, ";")
	for i, text := range strings.Split(addresses, "|") {
		host, ports, ok := splitHost(text)
		role := ""
		if len(ports) == 3 {
			role, ports = strings.ToLower(strings.TrimSpace(ports[2])), ports[:2]
		}
		if !ok || len(ports) != 2 {
			return "not an address with two ports"
		}
		quorum, election := parsePort(ports[0]), parsePort(ports[1])
		switch {
		case quorum == 0:
			return "not a port for quorumPort: " + ports[0]
		case election == 0:
			return "not a port for electionPort: " + ports[1]
		case role == "observer":
			s.Observer = true
		case role != "" && role != "participant":
			return "unknown role: " + role
		}
		if i == 0 {
			s.Host, s.QuorumPort, s.ElectionPort = host, quorum, election
		} else {
			s.Others = append(s.Others, EnsembleAddress{host, quorum, election})
		}
	}
	client, secure, _ := strings.Cut(clients, ";")
	var clientOK, secureOK bool
	s.ClientHost, s.ClientPort, clientOK = parseClientAddress(client)
	s.SecureHost, s.SecurePort, secureOK = parseClientAddress(secure)
	switch {
	case !clientOK:
		return "not a port for clientPort: " + client
	case !secureOK:
		return "not a port for secureClientPort: " + secure
	}
	return ""
}

// splitHost splits "host:a:b" and "[v6]:a:b".
func splitHost(s string) (host string, rest []string, ok bool) {
	s = strings.TrimSpace(s)
	if v6, bracket := strings.CutPrefix(s, "["); bracket {
		host, s, ok = strings.Cut(v6, "]:")
		_, err := netip.ParseAddr(host)
		ok = ok && err == nil
	} else {
		host, s, ok = strings.Cut(s, ":")
	}
	return host, strings.Split(s, ":"), ok && host != "" && validHost(host)
}

// parseClientAddress parses "port", "host:port" or nothing.
func parseClientAddress(s string) (host string, port uint16, ok bool) {
	if s = strings.TrimSpace(s); s == "" {
		return "", 0, true
	}
	if i := strings.LastIndexByte(s, ':'); i >= 0 {
		host, s = strings.Trim(s[:i], "[]"), s[i+1:]
	}
	port = parsePort(s)
	return host, port, port != 0 && validHost(host)
}

func validHost(s string) bool { return len(s) <= hostBytesMax && !strings.ContainsAny(s, " \t|;,=/") }

// parsePort returns 0 if s is not a port.
func parsePort(s string) uint16 {
	n, err := strconv.ParseUint(s, 10, 16)
	if err != nil {
		return 0
	}
	return uint16(n)
}

// ParseEnsemble parses the servers in a configuration text, which are separated by newlines or
// commas. It skips other lines, such as the version.
func ParseEnsemble(text string) ([]EnsembleServer, error) {
	var out []EnsembleServer
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == ',' || r == '\r' }) {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, "server.") {
			continue
		}
		s, err := ParseEnsembleServer(line)
		if err != nil {
			return nil, err
		}
		out = append(out, s)
	}
	return out, nil
}
