package pull

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	// sessionTimeout decides how soon a Reader leaves a server that is frozen, or whose disk does not answer.
	sessionTimeout = 10 * time.Second
	// stallMax is how long a server may be busy, or have a disk that is behind its tree.
	stallMax = 3 * time.Second
)

// connection is a session at one server. It ends with its first socket, so that consecutive replies come from the same server,
// even behind a load balancer.
type connection struct {
	zk      *client.Client
	address atomic.Pointer[string]
	alive   context.Context
	end     context.CancelFunc

	server atomic.Uint32 // the number of its server; 0 until a reply has told it
	pieces pieceSize
}

// connect starts a session at an address, or lets the cluster choose one if that is "". The token may be nil.
func connect(ctx context.Context, members *memberList, address string, token *replica.Token) (*connection, error) {
	c := new(connection)
	c.alive, c.end = context.WithCancel(context.Background())
	alive, cancel := c.whileAlive(ctx)
	defer cancel()
	o := client.Options{Operator: true, SessionTimeout: sessionTimeout, Logger: slog.New(slog.DiscardHandler)}
	o.Dialer = func(ctx context.Context, network, chosen string) (net.Conn, error) {
		if address != "" {
			chosen = address
		}
		c.address.Store(&chosen)
		return members.dial(ctx, network, chosen)
	}
	hadSocket := false
	o.OnState = func(s client.StateChange) {
		isUp := s.State == client.StateConnected || s.State == client.StateConnectedReadOnly
		if !isUp && (hadSocket || address != "" && s.Err != nil) {
			c.end()
		}
		hadSocket = hadSocket || isUp
	}
	var err error
	if c.zk, err = members.cluster.Connect(alive, o); err != nil {
		return nil, c.explain(err)
	}
	if token != nil {
		err = c.zk.AddAuth(alive, wire.SchemeBackup, token.SessionProof(uint64(c.zk.SessionID())))
	}
	if err == nil {
		return c, nil
	}
	defer c.close()
	// The lease may have ended, or the server may not know tokens. The user may have the right anyway.
	if errors.Is(err, client.ErrAuthFailed) {
		return connect(ctx, members, address, nil)
	}
	return nil, c.explain(err)
}

func (c *connection) close() {
	c.end()
	remote.Close(c.zk)
}

// whileAlive returns a context that also ends with the connection.
func (c *connection) whileAlive(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.alive, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

var (
	errStalled    = errors.New("the server is busy, or its disk is behind")
	errUnreadable = errors.New("cannot read its files; see its log")
)

// ask sends a request, and repeats it for a while if the server is busy or the reply is not good enough. The function may be nil.
func (c *connection) ask(ctx context.Context, q wire.CopyRequest, suffices func(*wire.CopyResponse) bool) (wire.CopyResponse, error) {
	ctx, cancel := c.whileAlive(ctx)
	defer cancel()
	for began := time.Now(); ; wait.For(time.Millisecond+time.Since(began)/4, ctx.Done()) {
		res, err := c.copy(ctx, q)
		if !errors.Is(err, wire.ErrThrottledOp) && (err != nil || suffices == nil || suffices(&res)) {
			return res, c.explain(err)
		}
		if time.Since(began) > stallMax {
			return res, errStalled
		}
	}
}

// copy sends one request. The connection chooses the size of a piece, unless the request has one.
func (c *connection) copy(ctx context.Context, q wire.CopyRequest) (wire.CopyResponse, error) {
	isSized := q.Bytes == 0 && q.Part != wire.CopyList
	if isSized {
		q.Bytes = c.pieces.next()
	}
	began := time.Now()
	res, err := c.zk.Copy(ctx, &q)
	if errors.Is(err, wire.ErrMarshalling) && q.Bytes > wire.CopyBytesMax {
		c.pieces.isOld.Store(true)
		q.Bytes = wire.CopyBytesMax
		res, err = c.zk.Copy(ctx, &q)
	}
	if err != nil {
		return res, err
	}
	c.server.Store(res.Server)
	took := time.Since(began)
	c.pieces.noteReply(took)
	if isSized {
		c.pieces.observe(q.Bytes, bytesIn(q.Part, res.Data), took)
	}
	return res, nil
}

// sync waits until the server has every write that was acknowledged before the call, which a quorum confirms.
func (c *connection) sync(ctx context.Context) error {
	ctx, cancel := c.whileAlive(ctx)
	defer cancel()
	return c.explain(c.zk.Sync(ctx, "/"))
}

// explain translates an error of the client library.
func (c *connection) explain(err error) error {
	switch {
	case errors.Is(err, client.ErrUnsupported):
		return ErrUnsupported
	case errors.Is(err, client.ErrNoAuth), errors.Is(err, client.ErrAuthRequired):
		return errNoRight
	case errors.Is(err, wire.ErrNeedsTLS):
		return ErrNeedsTLS
	case errors.Is(err, client.ErrNoNode):
		return ErrRemoved
	case errors.Is(err, client.ErrBadVersion):
		return ErrOtherHistory
	case errors.Is(err, wire.ErrSystem):
		return fmt.Errorf("%w: %s %w", ErrRemoved, *c.address.Load(), errUnreadable)
	case errors.Is(err, client.ErrNotReadOnly):
		return errNoLeader
	case errors.Is(err, context.Canceled) && c.alive.Err() != nil:
		return errors.New("the server has closed the connection")
	}
	return err
}
