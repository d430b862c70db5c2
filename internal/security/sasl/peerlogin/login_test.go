package peerlogin

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
)

const oddPassword = `s3cret ä€"\,=`

func member(user, password string) *Login {
	users := map[string]string{"sync": "s3cret", "zoë": oddPassword}
	return &Login{
		Own:      &sasl.Credentials{User: user, Password: password},
		Callers:  sasl.NewDigestMD5ForLearners(users).WithOld(map[string]string{"sync": "old s3cret"}),
		Required: true,
	}
}

// meet runs both sides of a login. It also returns what the caller has sent.
func meet(caller, called *Login) (sent []byte, callerErr, calledErr error) {
	near, far := net.Pipe()
	defer near.Close()
	var tap bytes.Buffer
	admitted := make(chan error)
	go func() { admitted <- called.Admit(far, bufio.NewReader(io.TeeReader(far, &tap))) }()
	callerErr = caller.LogIn(near)
	calledErr = <-admitted
	return tap.Bytes(), callerErr, calledErr
}

// replay is a connection whose other side sends fixed bytes.
type replay struct {
	net.Conn
	in  *bufio.Reader
	out bytes.Buffer
}

func replayOf(sent []byte) *replay { return &replay{in: bufio.NewReader(bytes.NewReader(sent))} }

func (r *replay) Read(p []byte) (int, error)  { return r.in.Read(p) }
func (r *replay) Write(p []byte) (int, error) { return r.out.Write(p) }
func (*replay) RemoteAddr() net.Addr          { return &net.TCPAddr{} }

// impostor returns the answers of a server that reports success without knowing the password.
func impostor(proof string) []byte {
	var b bytes.Buffer
	writeRecord(&b, inProgress, []byte(`realm="zk-quorum-sasl-md5",nonce="1",algorithm=md5-sess`))
	writeRecord(&b, succeeded, []byte(proof))
	return b.Bytes()
}

func TestRightPasswords(t *testing.T) {
	for _, l := range []*Login{member("sync", "s3cret"), member("sync", "old s3cret"), member("zoë", oddPassword)} {
		sent, callerErr, calledErr := meet(l, l)
		require.NoError(t, callerErr)
		require.NoError(t, calledErr)
		assert.NotContains(t, string(sent), "s3cret")
		assert.Equal(t, 2, bytes.Count(sent, []byte(magic)), "round trips")

		again := replayOf(sent)
		assert.ErrorIs(t, l.Admit(again, again.in), ErrRefused, "a recorded login")
	}
}

func TestBothSidesNameAWrongPassword(t *testing.T) {
	for _, l := range []*Login{member("sync", "no s3cret"), member("zoë", "s3cret"), member("unknown", "")} {
		for _, l.Required = range []bool{true, false} {
			_, callerErr, calledErr := meet(l, l)
			for _, err := range []error{callerErr, calledErr} {
				require.ErrorIs(t, err, ErrRefused)
				assert.ErrorContains(t, err, "wrong password")
				assert.NotContains(t, err.Error(), "s3cret")
			}
		}
	}
}

func TestCallerChecksTheProof(t *testing.T) {
	for _, proof := range []string{"", "rspauth=" + strings.Repeat("0", 32)} {
		assert.ErrorIs(t, member("sync", "s3cret").LogIn(replayOf(impostor(proof))), sasl.ErrServer)
	}
}

func TestCallerWithoutLogin(t *testing.T) {
	required := member("sync", "s3cret")
	for _, sent := range []string{"", magic[:7], "the first message"} {
		conn := replayOf([]byte(sent))
		assert.Error(t, required.Admit(conn, conn.in))

		for _, l := range []*Login{nil, {Callers: required.Callers}} {
			conn = replayOf([]byte(sent))
			require.NoError(t, l.LogIn(conn))
			require.NoError(t, l.Admit(conn, conn.in))
			rest, err := io.ReadAll(conn)
			require.NoError(t, err)
			assert.Equal(t, sent, string(rest))
			assert.Zero(t, conn.out.Len())
		}
	}
}

// FuzzLogin gives both sides fixed bytes. These cannot complete a login, because each side chooses a new nonce.
func FuzzLogin(f *testing.F) {
	l := member("sync", "s3cret")
	recorded, _, _ := meet(l, l)
	f.Add(recorded)
	f.Add(impostor("rspauth=0"))
	f.Add([]byte(magic + "\x00\x00\x00\x00\x01\x00\x00\x00"))
	f.Add([]byte(magic + "\x00\x00\x00\x01\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, sent []byte) {
		allocated := allocation.Bytes(func() {
			conn := replayOf(sent)
			assert.Error(t, l.Admit(conn, conn.in))
			assert.Error(t, l.LogIn(replayOf(sent)))
		})
		assert.Less(t, allocated, uint64(1<<20))
	})
}
