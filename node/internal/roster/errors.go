package roster

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// MisconfiguredError means that this server must stop, because it was started with wrong settings.
type MisconfiguredError struct{ Err error }

func (e *MisconfiguredError) Error() string { return e.Err.Error() }

// Unwrap returns the problem.
func (e *MisconfiguredError) Unwrap() error { return e.Err }

// UnknownClusterError refuses a server of an unknown cluster. The server may be accepted later: if the cluster was
// bootstrapped after the servers of the node table introduced themselves, this server learns of it when they reconnect.
type UnknownClusterError struct {
	Server  zxid.ServerID
	Cluster [16]byte
}

func (e *UnknownClusterError) Error() string {
	return fmt.Sprintf("server %d of cluster %x connects to this address, but no server in the node table belongs to that cluster: "+
		"either that cluster still lists this address, or the servers in the node table cannot be reached",
		e.Server, e.Cluster)
}

// MemberOfOtherClusterError stops a server whose settings list no other server and whose tree is empty, because a cluster calls it.
type MemberOfOtherClusterError struct {
	Server  zxid.ServerID // the caller
	Cluster [16]byte
	Self    zxid.ServerID
}

func (e *MemberOfOtherClusterError) Error() string {
	return fmt.Sprintf("server %d of cluster %x lists this server as a member, but this server has none of that cluster's data: "+
		"mount its disk, or start it with --join and --id %d to take a new copy; to begin a new cluster with an empty tree instead, "+
		"first stop the servers of that cluster, or give this one another data directory and other ports", e.Server, e.Cluster, e.Self)
}

// DuplicateClusterError stops a server that has bootstrapped a cluster alone, while another server of its node table belongs to another
// cluster. Clients have written to this server, because its data directory would otherwise have been set aside.
type DuplicateClusterError struct {
	Server zxid.ServerID // the other one
	// These fields describe this server's data, for the message.
	Znodes int
	Dir    string
}

func (e *DuplicateClusterError) Error() string {
	return fmt.Sprintf("this server has run alone, and clients have written to it (znodes: %[2]d), but server %[1]d belongs to another cluster. "+
		"Only %[3]s has those writes, so delete nothing, and see %[4]s",
		e.Server, e.Znodes, e.Dir, remedy.Procedure)
}

// OlderCopyError refuses a member whose data directory was replaced by an older copy.
type OlderCopyError struct {
	Server zxid.ServerID
	// The server had reported Had as durable, but has started with Has. Both are 0 if the only evidence is that it has
	// been started fewer times than before.
	Had, Has zxid.Zxid
}

func (e *OlderCopyError) Error() string {
	if e.Had == 0 {
		return fmt.Sprintf("the data directory of server %d was replaced by an older copy: the server has run with a newer one", e.Server)
	}
	return fmt.Sprintf("the data directory of server %d was replaced by an older copy: the server had acknowledged %s, but has started with %s",
		e.Server, e.Had, e.Has)
}

// Refuses implements refusal.Coded.
func (e *OlderCopyError) Refuses() (uint32, refusal.Code) { return uint32(e.Server), refusal.OlderCopy }
