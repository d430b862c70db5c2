package clients

import "github.com/zabkeeper/zabkeeper/wire"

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

// nameServerZero changes the reply that began at start, which contains the text of /zookeeper/config.
func (c *Conn) nameServerZero(start int) {
	reply := c.out.buf[:start+wire.FrameHeaderBytes+wire.ReplyHeaderBytes]
	var config wire.DataResponse
	r := wire.NewReader(c.out.buf[len(reply):])
	config.Decode(&r)
	config.Data = wire.NameServerZero(config.Data)
	config.Stat.DataLength = int32(len(config.Data))
	c.out.buf = config.Append(reply)
}
