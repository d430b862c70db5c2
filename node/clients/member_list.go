package clients

import (
	"github.com/zabkeeper/zabkeeper/internal/memberlist"
	"github.com/zabkeeper/zabkeeper/node/internal/output"
	"github.com/zabkeeper/zabkeeper/wire"
)

const configPath = "/zookeeper/config"

// callsServerZero reports whether the client knows the server wire.NumberOfZero as 0. Our own commands use its number
// here.
func (c *Conn) callsServerZero() bool { return c.s.opt.ServerZero && !c.command }

// numberServerZero returns a reconfig with that number instead of 0.
func numberServerZero(body []byte) []byte {
	var p wire.ReconfigRequest
	r := wire.NewReader(body)
	p.Decode(&r)
	if !r.OK() {
		return body
	}
	p.NumberServerZero()
	return p.Append(nil)
}

// memberList returns the text of /zookeeper/config as this client gets it. zabkeeper's commands and Go programs of all releases
// find the servers by the stored addresses.
func (c *Conn) memberList(stored []byte) []byte {
	text := stored
	if !c.command && !c.reader.Native {
		client := memberlist.Client{Address: c.from.Address, Routed: c.from.Routed, TLS: c.from.TLS != nil}
		text = []byte(c.s.opt.MemberList.Show(string(stored), client))
	}
	if c.callsServerZero() {
		return wire.NameServerZero(text)
	}
	return text
}

// showMemberList changes a reply that has the data and the stat of /zookeeper/config.
func (c *Conn) showMemberList(reply output.Reply) {
	config := c.shownConfig(reply.Body())
	reply.Clear()
	reply.Set(config.Append(reply.Buffer()))
}

// showMemberListOf changes the reply to a read of /zookeeper/config. That to exists must agree with that to getData. The state is locked.
func (c *Conn) showMemberListOf(q *query) {
	if q.op == wire.OpGetData {
		c.showMemberList(q.reply)
	}
	if q.op != wire.OpExists {
		return
	}
	body, res := c.s.state.Current().Tree.Read(wire.OpGetData, q.body, &c.reader, nil)
	if res.Err == wire.OK {
		config := c.shownConfig(body)
		q.reply.Clear()
		q.reply.Set(config.Stat.Append(q.reply.Buffer()))
	}
}

// shownConfig decodes the body of a reply with /zookeeper/config, and changes it for this client.
func (c *Conn) shownConfig(body []byte) (config wire.DataResponse) {
	r := wire.NewReader(body)
	config.Decode(&r)
	if len(config.Data) == 0 {
		return config
	}
	config.Data = c.memberList(config.Data)
	config.Stat.DataLength = int32(len(config.Data))
	if len(config.Data) == 0 { // a standalone ZooKeeper never writes the znode
		config.Stat.Version = 0
		config.Stat.Mzxid = 0
		config.Stat.Mtime = 0
	}
	return config
}
