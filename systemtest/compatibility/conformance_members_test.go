package compatibility

import (
	"strconv"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// memberRows are about sessions that move between servers. They also hold on a single server, where only
// the connection changes.
var memberRows = []row{
	{"a session continues on another server", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreate(path+"/e", "", wire.FlagEphemeral)
		for i := range 6 {
			equal(t, "set", u.set(path+"/e", strconv.Itoa(i), int32(i)), wire.OK)
			u.conn.Close()
			u = u.resume(s) // needs no sync: the server compares the client's last zxid with its own
			data, stat := u.get(path + "/e")
			equal(t, "the client's write on the next server", string(data), strconv.Itoa(i))
			equal(t, "owner", stat.EphemeralOwner, u.resp.SessionID)
		}
	}},
	{"the old connection of a session that moved is cut off", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		v := u.reconnect()
		equal(t, "a request of the new connection", v.read(wire.OpExists, path, false), wire.OK)
		_ = u.conn.Request(77, wire.OpCreate, createRecord(path+"/late", "", 0, openACL))
		u.wantClosed()
		equal(t, "children", v.children(path), []string{})
	}},
	{"a session never sees an older state", "", func(t *testing.T, server *Server) {
		writer := connect(t, server)
		path := createRowRoot(t, writer)
		if len(server.members) > 0 {
			server = Several(server.members) // so that the reader does not catch up with the writer
		}
		session := connect(t, server)
		session.do(wire.OpSync, pathRecord(path))
		last := -1
		for i := range 60 {
			writer.set(path, strconv.Itoa(i), -1)
			session = session.resume(server)
			before := session.highestZxid
			got := -1
			if data, _ := session.get(path); len(data) > 0 {
				got, _ = strconv.Atoi(string(data))
			}
			if got < last || session.last.Zxid < before {
				t.Fatalf("read %d at 0x%x after %d at 0x%x", got, session.last.Zxid, last, before)
			}
			last = got
		}
	}},
}
