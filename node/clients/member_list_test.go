package clients

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/dialect"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestServerZero: clients see the number that the zoo.cfg has, and our own commands the one that the servers use.
func TestServerZero(t *testing.T) {
	const text = "server.1=a:1:2:participant\nserver.256=b:1:2:participant\nversion=100000000"
	const zero = "server.1=a:1:2:participant\nserver.0=b:1:2:participant\nversion=100000000"
	for _, test := range []struct {
		serverZero, command bool
		want                string
	}{{true, false, zero}, {true, true, text}, {false, false, text}} {
		srv := newServer(t, func(o *Options) { o.ServerZero = test.serverZero })
		txn := tree.Transaction{Op: tree.OpSetConfig, Body: []byte(text)}
		st := srv.service.state.Current()
		st.Tree.Apply(srv.zxid, &txn, st.Watches, srv.service, &srv.result)
		client := srv.dial()
		req := wire.ConnectRequest{TimeoutMs: 10_000, HasReadOnly: true, Operator: test.command}
		client.in = wire.EndFrame(req.Append(wire.BeginFrame(client.in)), 0)
		srv.settle()
		session := client.readConnectResponse()
		client.write(1, wire.OpGetData, (&wire.PathWatchRequest{Path: []byte(dialect.ConfigPath)}).Append(nil))
		srv.settle()
		var h wire.ReplyHeader
		var got wire.DataResponse
		r := wire.NewReader(client.out[4:])
		h.Decode(&r)
		if got.Decode(&r); string(got.Data) != test.want || int(got.Stat.DataLength) != len(test.want) || len(client.out) != 4+int(binary.BigEndian.Uint32(client.out)) {
			t.Errorf("%+v: got %+v, %q", test, got, got.Data)
		}
		client.out = nil
		hidden := wire.SetACLRequest{Path: []byte(dialect.ConfigPath), ACL: wire.NewACLs(wire.ACL{Perms: 1, ID: wire.ID{Scheme: "ip", ID: "10.9.9.9"}}), Version: -1}
		txn = tree.Transaction{Op: tree.OpSetACL, Origin: 1, Session: uint64(session.SessionID), Request: tree.RequestNumber(client.conn.id, 0), Identities: identity.Super, Body: hidden.Append(nil)}
		st.Tree.Apply(srv.zxid, &txn, st.Watches, srv.service, &srv.result)
		client.write(2, wire.OpGetData, (&wire.PathWatchRequest{Path: []byte(dialect.ConfigPath)}).Append(nil))
		srv.settle()
		if n := len(client.out); n != wire.FrameHeaderBytes+wire.ReplyHeaderBytes || !slices.Equal(client.replies(), []string{fmt.Sprintf("2:%d", wire.ErrNoAuth)}) {
			t.Errorf("%+v: an error of %d bytes", test, n)
		}
	}
}

// TestMemberList: only zabkeeper's own client, which asks for the extensions first, gets the ports that no server line has.
func TestMemberList(t *testing.T) {
	const stored = "server.1=a:1:2:participant;a:2181\nversion=100000000"
	const shown = "server.1=a:1:2:participant\nversion=0"
	srv := newServer(t, func(o *Options) { o.MemberList.ZooKeeper = &memberlist.Files{} })
	st := srv.service.state.Current()
	st.Tree.Apply(srv.zxid, &tree.Transaction{Op: tree.OpSetConfig, Body: []byte(stored)}, st.Watches, srv.service, &srv.result)
	client := srv.connected()
	ask := func(op wire.OpCode, path string) *wire.Reader {
		client.out = nil
		client.write(1, op, get(path))
		srv.settle()
		r := wire.NewReader(client.out[wire.FrameHeaderBytes+wire.ReplyHeaderBytes:])
		return &r
	}
	for _, want := range []string{shown, stored} {
		var got wire.DataResponse
		got.Decode(ask(wire.OpGetData, dialect.ConfigPath))
		var stat wire.Stat
		stat.Decode(ask(wire.OpExists, dialect.ConfigPath))
		if string(got.Data) != want || stat != got.Stat {
			t.Errorf("got %q with %+v, and from exists %+v; want %q", got.Data, got.Stat, stat, want)
		}
		ask(wire.OpGetData, wire.PathExtensions)
	}
}
