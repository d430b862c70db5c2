// Package dialect shapes requests and replies for the library at the other end. ZooKeeper's clients, ClickHouse and zabkeeper's own
// client differ in how long their messages may be, in the errors that they survive, and in the list of members that they need.
//
// Contract. A client that has used no extension of the protocol gets only what ZooKeeper would send
// (design note "Refusals suit the client libraries"). The caller guards a Client with the same lock as the connection's
// identity.Client.
package dialect

import (
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Settings are a server's settings for all clients. 0 means no limit.
type Settings struct {
	FrameBytesMax int
	ReplyBytesMax int  // for clients that have set no limit of their own
	ServerZero    bool // clients know the server wire.NumberOfZero as 0
	MemberList    memberlist.Policy
	Log           *clientlog.Log

	// The two limits of the tree, which tell why the leader has refused growth.
	TreeBytesMax int64
	DiskLimit    *diskspace.TreeLimit
}

// Client is the dialect of one connection.
type Client struct {
	settings      *Settings
	who           *identity.Client
	reader        *tree.Reader // the client's Reader, in which the tree notes which library it uses
	frameBytesMax int
}

// New returns the dialect of a client that has sent nothing yet.
func New(settings *Settings, who *identity.Client) Client {
	return Client{settings: settings, who: who, reader: who.TreeReader(), frameBytesMax: settings.FrameBytesMax}
}

func (c *Client) logOversized(kind string, r *clientlog.Refusal, d clientlog.Details) {
	c.settings.Log.LogOversized(kind, r, c.who.Remote(), d)
}
