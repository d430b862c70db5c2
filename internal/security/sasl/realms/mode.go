// Package realms decides how a server treats Kerberos principals if its zoo.cfg does not say so
// (design note "Kerberos principals keep their rights").
//
// Releases have interpreted the same zoo.cfg in different ways, so each cluster keeps the Mode with which it began. Its
// servers store that mode in their data directories, and announce it in their hellos, the handshakes between servers.
//
// Contract.
//
//   - A new data directory has stored its cluster's mode before it gets any data, and so before it serves a client.
//   - The servers that bootstrap a cluster have stored Mapped by then.
//   - If the other servers announce no mode, a new directory is Provisional until one of them does.
//   - Once a directory has data, a hello can change its mode only if that mode is Provisional.
//   - Version 0.8.0 reads Provisional as Unmapped, and Mapped as Both.
package realms

// Mode says which principals can log in, and under which names. Hellos carry these numbers.
type Mode uint8

// The modes. If the existing servers disagree, a new server adopts the lowest mode other than Provisional.
const (
	// Provisional is the mode of a server that does not know its cluster's mode yet. It behaves like Unmapped. That is
	// safe: a server that announces no mode is in either Unmapped or Both, the only modes of its release, so a
	// provisional server grants no right that such a server denies.
	Provisional Mode = iota
	// Unmapped is for clusters of 0.7.0 and earlier. It refuses other realms. A client keeps its unmapped name, and its mapped
	// name is only an alias, which does not make it a super user.
	Unmapped
	// Mapped is what ZooKeeper and new clusters do. It admits trusted realms, and a client has only its mapped name.
	Mapped
	// Both is for clusters that were bootstrapped with 0.8.0 or 0.9.0. It is like Mapped, but a client of the server's
	// realm also has the rights of its unmapped name.
	Both
)

// AppliesRules reports whether trusted realms are admitted, and clients get their mapped names.
func (m Mode) AppliesRules() bool { return m == Mapped || m == Both }

// String says what a server with this mode does.
func (m Mode) String() string {
	switch m {
	case Mapped:
		return "admits trusted realms, and gives clients only their mapped names"
	case Both:
		return "admits trusted realms, and gives its own realm the rights of unmapped names too"
	default:
		return "refuses other realms, and keeps unmapped names"
	}
}

// Advice tells operators how to choose a mode.
const Advice = "write kerberos.keepUnmappedNames on all servers, and restart them; both values admit every realm that the KDC trusts: " +
	"false gives clients only their mapped names, as ZooKeeper does, and true also gives those of the server's realm " +
	"the rights of their unmapped names"
