package clienttest

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// handle handles one request and reports whether the connection stays open.
func (c *conn) handle(body []byte) bool {
	var h wire.RequestHeader
	r := wire.NewReader(body)
	if h.Decode(&r); !r.OK() {
		return false
	}
	s := c.s
	s.mu.Lock()
	decide := s.decide
	s.mu.Unlock()
	request := Request{Op: h.Op, Body: r.Rest()}
	if h.Op != wire.OpMulti && h.Op != wire.OpMultiRead && h.Op != wire.OpAuth && h.Op != wire.OpSetWatches &&
		h.Op != wire.OpSetWatches2 {
		path := wire.NewReader(r.Rest())
		request.Path = string(path.Buffer())
	}
	action := Answer
	// The client library sends the query for extensions by itself, so the test does not decide about it.
	if request.Path != wire.PathExtensions {
		action = decide(request)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if action == DropBefore {
		return false
	}
	c.ignoring = c.ignoring || action == Ignore // answer nothing more on this connection
	if c.ignoring {
		return true
	}
	reply, code := c.do(&request)
	if action == DropAfter {
		// The reply is lost, so nothing may follow it, not even a watch event.
		c.out = nil
		s.forget(c)
		return false
	}
	zxid := int64(s.tree.LastApplied())
	if h.Op == wire.OpAuth {
		zxid = 0
	}
	frame := wire.ReplyHeader{Xid: h.Xid, Zxid: zxid, Err: code}.Append(wire.BeginFrame(nil))
	if code == wire.OK {
		frame = append(frame, reply...)
	}
	c.send(wire.EndFrame(frame, 0))
	return h.Op != wire.OpCloseSession && code != wire.ErrAuthFailed
}

func (c *conn) do(request *Request) ([]byte, wire.ErrorCode) {
	r := wire.NewReader(request.Body)
	switch request.Op {
	case wire.OpPing:
		return nil, wire.OK
	case wire.OpSync:
		return wire.AppendString(nil, request.Path), wire.OK
	case wire.OpAuth:
		return c.auth(&r)
	case wire.OpSASL:
		return c.sasl(&r)
	case wire.OpWhoAmI:
		return (&wire.WhoAmIResponse{Clients: c.ids}).Append(nil), wire.OK
	}
	if request.Op >= wire.OpLinearizable {
		return nil, wire.ErrUnimplemented
	}
	if request.Path == wire.PathExtensions {
		if c.s.forgedExtensions == nil {
			return nil, wire.ErrNoNode
		}
		return (&wire.DataResponse{Data: c.s.forgedExtensions, Stat: wire.Stat{Czxid: 1}}).Append(nil), wire.OK
	}
	if request.Op.Class() == wire.ClassWatch {
		return c.s.tree.WatchRequest(c.s.watches, c.id, request.Op, request.Body, c.s, nil)
	}
	op, isWrite := tree.OpFor(request.Op)
	if !isWrite {
		reply, res := c.s.tree.Read(request.Op, request.Body, &c.reader, nil)
		c.s.watches.Add(c.id, res.Watch, res.Path)
		return reply, res.Err
	}
	if code := tree.CheckForm(request.Op, request.Body, c.reader.Identities, settings); code != wire.OK {
		return nil, code
	}
	res := c.s.apply(&tree.Transaction{Op: op, Request: tree.RequestNumber(uint64(c.id), 0), Session: c.reader.Session,
		Identities: c.reader.Identities, Body: request.Body})
	return res.AppendReply(nil, request.Op), res.Err
}

func (c *conn) auth(r *wire.Reader) ([]byte, wire.ErrorCode) {
	var req wire.AuthPacket
	req.Decode(r)
	if string(req.Scheme) != "digest" {
		return nil, wire.ErrAuthFailed
	}
	user, _, _ := bytes.Cut(req.Auth, []byte(":"))
	c.identify(wire.ID{Scheme: "digest", ID: string(user)})
	return nil, wire.OK
}

func (c *conn) sasl(r *wire.Reader) ([]byte, wire.ErrorCode) {
	var token wire.SASLToken
	token.Decode(r)
	if c.login == nil {
		c.login = c.s.users.Begin()
	}
	reply, err := c.login.Respond(token.Token)
	if err != nil {
		return nil, wire.ErrAuthFailed
	}
	if user, ok := c.login.Name(); ok {
		c.identify(wire.ID{Scheme: "sasl", ID: user})
	}
	return (&wire.SASLToken{Token: reply}).Append(nil), wire.OK
}

func (c *conn) identify(id wire.ID) {
	c.ids = append(c.ids, id)
	var list []tree.Identity
	for _, id := range c.ids {
		list = append(list, tree.Identity{Scheme: id.Scheme, ID: id.ID})
	}
	c.reader.Identities = tree.NewIdentities(list)
}
