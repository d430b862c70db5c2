package dialect

import (
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ConfigPath is the znode with the members. Not all clients get the same data from it.
const ConfigPath = "/zookeeper/config"

// expectsServerIDZero reports whether the client knows the server wire.NumberOfZero by the number 0. zabkeeper's own
// commands always use wire.NumberOfZero.
func (c *Client) expectsServerIDZero() bool { return c.settings.ServerZero && !c.who.IsAdminCLI() }

// configTextFor returns the text of /zookeeper/config as this client gets it. zabkeeper's commands and its Go client get
// the stored addresses unchanged, because all their releases find the servers by these addresses.
func (c *Client) configTextFor(stored []byte) []byte {
	text := stored
	if !c.who.IsAdminCLI() && !c.reader.Native {
		from := c.who.Connection()
		client := memberlist.Client{Address: from.Address, Routed: from.Routed, TLS: from.TLS != nil}
		text = []byte(c.settings.MemberList.Show(string(stored), client))
	}
	if c.expectsServerIDZero() {
		return wire.NameServerZero(text)
	}
	return text
}

// RewriteConfigReply rewrites a reply that has the data and the stat of /zookeeper/config, so that it has the member list
// for this client.
func (c *Client) RewriteConfigReply(reply output.Reply) {
	config := c.rewrittenConfig(reply.Body())
	reply.Clear()
	reply.SetBuffer(config.Append(reply.Buffer()))
}

// rewrittenConfig decodes the body of a reply with /zookeeper/config, and changes it for this client.
func (c *Client) rewrittenConfig(body []byte) (config wire.DataResponse) {
	r := wire.NewReader(body)
	config.Decode(&r)
	if len(config.Data) == 0 {
		return config
	}
	config.Data = c.configTextFor(config.Data)
	config.Stat.DataLength = int32(len(config.Data))
	if len(config.Data) == 0 { // a standalone ZooKeeper never writes the znode
		config.Stat.Version = 0
		config.Stat.Mzxid = 0
		config.Stat.Mtime = 0
	}
	return config
}

// RewriteReplyIfConfigRead rewrites the reply to a read of /zookeeper/config for this client. It also rewrites the reply to
// exists, whose stat must match the one that getData returns. The state is locked.
func (c *Client) RewriteReplyIfConfigRead(op wire.OpCode, request []byte, reply output.Reply, t *tree.Tree) {
	if op == wire.OpGetData {
		c.RewriteConfigReply(reply)
	}
	if op != wire.OpExists {
		return
	}
	body, res := t.Read(wire.OpGetData, request, c.reader, nil)
	if res.Err == wire.OK {
		config := c.rewrittenConfig(body)
		reply.Clear()
		reply.SetBuffer(config.Stat.Append(reply.Buffer()))
	}
}

// RenumberServerZeroInReconfig returns the body of a reconfig request, with server 0 renamed to the number that the servers use
// for it.
func (c *Client) RenumberServerZeroInReconfig(body []byte) []byte {
	var p wire.ReconfigRequest
	r := wire.NewReader(body)
	p.Decode(&r)
	if !c.expectsServerIDZero() || !r.OK() {
		return body
	}
	p.NumberServerZero()
	return p.Append(nil)
}
