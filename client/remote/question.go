package remote

import (
	"context"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

// AskTime is how long a nearby server may take to accept a connection, and then to answer a question.
const AskTime = 3 * time.Second

// Asker asks servers questions that need no session.
type Asker struct {
	Dial    client.Dialer // nil means client.DefaultDialer
	TLS     bool          // Dial encrypts, so a member is asked at its secure port if its line has one
	Timeout time.Duration // distant servers get more time; see connect
}

// connect connects to a server. It returns a dialer that yields this connection, and a context that limits the wait for
// the reply.
//
// The DNS lookup does not count against a.Timeout. Connecting may take a.Timeout. The reply may take a.Timeout again,
// plus three times as long as connecting took, which allows for distant servers.
func (a Asker) connect(ctx context.Context, address string) (context.Context, context.CancelFunc, client.Dialer) {
	resolver.Await(ctx, address)
	began := time.Now()
	dialCtx, cancelDial := context.WithTimeout(ctx, a.Timeout)
	defer cancelDial()
	nc, err := a.dialer()(dialCtx, "tcp", address)
	replyCtx, cancel := context.WithTimeout(ctx, a.Timeout+3*time.Since(began))
	return replyCtx, cancel, func(context.Context, string, string) (net.Conn, error) { return nc, err }
}

func (a Asker) dialer() client.Dialer {
	if a.Dial == nil {
		return client.DefaultDialer
	}
	return a.Dial
}

// Word sends a four-letter word to a server.
func (a Asker) Word(ctx context.Context, address, word string) (string, error) {
	ctx, cancel, dial := a.connect(ctx, address)
	defer cancel()
	return client.Ask(ctx, dial, address, word)
}

// Operate sends an operator's command to a server.
func (a Asker) Operate(ctx context.Context, address, command string) (string, error) {
	return a.Word(ctx, address, "oper "+command+"\n")
}

// Word sends a four-letter word to a server, with client.DefaultDialer. Distant servers get more time than the given
// timeout.
func Word(ctx context.Context, address, word string, timeout time.Duration) (string, error) {
	return Asker{Timeout: timeout}.Word(ctx, address, word)
}

// AskSelf asks the server at address about itself, with client.DefaultDialer.
func AskSelf(ctx context.Context, address string) (*Self, error) {
	return AskSelfWithin(ctx, address, AskTime)
}

// AskSelfWithin is like AskSelf, but with a timeout, which distant servers may exceed as in Word.
func AskSelfWithin(ctx context.Context, address string, timeout time.Duration) (*Self, error) {
	return Asker{Timeout: timeout}.Self(ctx, address)
}

// Self asks the server at address about itself.
func (a Asker) Self(ctx context.Context, address string) (*Self, error) {
	ctx, cancel, dial := a.connect(ctx, address)
	defer cancel()
	s, err := client.Status(ctx, dial, address)
	if err != nil {
		return nil, err
	}
	return &Self{*s, address}, nil
}
