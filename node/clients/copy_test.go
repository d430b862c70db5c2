package clients

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/wire"
)

// The server has no files, so NONODE (-101) shows that it has looked for them.
func TestWhoGetsACopy(t *testing.T) {
	list := (&wire.CopyRequest{}).Append(nil)
	for name, test := range map[string]struct {
		proof             string
		logins, encrypted bool
		running           int32
		op                wire.OpCode
		body              []byte
		want              string
	}{
		"no token":                  {want: "1:-102"},
		"wrong token":               {proof: "wrong", want: "-4:-115"},
		"token":                     {proof: "valid", want: "-4:0 1:-101"},
		"token instead of a login":  {proof: "valid", logins: true, want: "-4:0 1:-101"},
		"token for a znode":         {proof: "valid", logins: true, op: wire.OpGetData, body: get("/"), want: "-4:0 1:-124"},
		"token without TLS":         {proof: "valid", encrypted: true, want: "-4:0 1:-2006"},
		"too many copies":           {proof: "valid", running: copiesMax, want: "-4:0 1:-127"},
		"short request":             {proof: "valid", op: wire.OpCopy, body: list[:9], want: "-4:0 1:-5"},
		"request for too much data": {proof: "valid", op: wire.OpCopy, body: (&wire.CopyRequest{Bytes: 1 << 30}).Append(nil), want: "-4:0 1:-5"},
	} {
		t.Run(name, func(t *testing.T) {
			srv := newServer(t, func(o *Options) {
				o.PeersEncrypt = test.encrypted
				if test.logins {
					providers, err := auth.New(auth.Options{X509: true, Enforce: []string{"x509"}})
					require.NoError(t, err)
					o.Auth = providers
				}
			})
			srv.service.copies.Store(test.running)
			client := srv.dial()
			client.in = wire.EndFrame((&wire.ConnectRequest{TimeoutMs: 10_000, HasReadOnly: true, Operator: true}).Append(wire.BeginFrame(client.in)), 0)
			srv.settle()
			client.readConnectResponse()
			if test.proof != "" {
				client.write(wire.XidAuth, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte(wire.SchemeBackup), Auth: []byte(test.proof)}).Append(nil))
			}
			if test.op == 0 {
				test.op, test.body = wire.OpCopy, list
			}
			client.write(1, test.op, test.body)
			srv.settle()
			require.Equal(t, test.want, strings.Join(client.replies(), " "))
		})
	}
}

// emptyLog has the position of a server's state, and no records.
type emptyLog struct {
	noFiles
	srv **server
}

func (l emptyLog) ServeCopyRequest(*wire.CopyRequest) (wire.CopyResponse, error) {
	return wire.CopyResponse{Zxid: int64((*l.srv).service.state.Current().Zxid)}, nil
}

func TestTailWaitsForTheNextRecord(t *testing.T) {
	var srv *server
	srv = newServer(t, func(o *Options) { o.Files = emptyLog{srv: &srv} })
	backup, writer := srv.connected(), srv.connected()
	backup.write(wire.XidAuth, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte(wire.SchemeBackup), Auth: []byte("valid")}).Append(nil))
	ask := func(xid int32) {
		backup.write(xid, wire.OpCopy, (&wire.CopyRequest{Part: wire.CopyTail, Zxid: int64(srv.service.state.Current().Zxid)}).Append(nil))
		srv.settle()
		wantPause(t, backup, flowcontrol.NextRecord)
	}

	ask(1)
	require.Equal(t, []string{"-4:0"}, backup.replies())
	writer.write(1, wire.OpCreate, create("/a", 1))
	srv.settle()
	require.Equal(t, []string{"1:0"}, backup.replies())

	ask(2)
	srv.now += tailWaitMax
	backup.Wake()
	srv.settle()
	require.Equal(t, []string{"2:0"}, backup.replies())
	require.Zero(t, backup.conn.stats.OwnStats().LastLatency)
}

// sizeRecorder notes how large a piece was read.
type sizeRecorder struct {
	noFiles
	bytes *int32
}

func (s sizeRecorder) ServeCopyRequest(q *wire.CopyRequest) (wire.CopyResponse, error) {
	*s.bytes = q.Bytes
	return wire.CopyResponse{Data: make([]byte, q.Bytes)}, nil
}

func TestUnreadPiecesStayWithinTheMemory(t *testing.T) {
	var bytes int32
	srv := newServer(t, func(o *Options) { o.Files, o.UnreadBytesMax = sizeRecorder{bytes: &bytes}, 32<<20 })
	var sizes []int32
	for range 4 {
		frozen := srv.connected()
		frozen.write(wire.XidAuth, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte(wire.SchemeBackup), Auth: []byte("valid")}).Append(nil))
		srv.settle()
		frozen.sendSpace = 0
		frozen.write(1, wire.OpCopy, (&wire.CopyRequest{Part: wire.CopySnapshot, Bytes: wire.CopyLargeBytesMax}).Append(nil))
		srv.settle()
		sizes = append(sizes, bytes)
	}
	require.Equal(t, []int32{4 << 20, 4 << 20, 512 << 10, 512 << 10}, sizes)
}
