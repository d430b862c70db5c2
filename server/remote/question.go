package remote

import (
	"context"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/names"
)

// AskTime is how long a near server may take to accept a connection, and then to answer a question.
const AskTime = 3 * time.Second

// question connects to a server, and calls ask with a dialer for that connection. Looking up the name does not count against
// the timeout. Connecting may take that long, and so may the answer, plus a few of the round trips that connecting has shown.
func question[T any](ctx context.Context, address string, timeout time.Duration,
	ask func(context.Context, client.Dialer) (T, error)) (answer T, err error) {
	names.Await(ctx, address)
	began := time.Now()
	dialing, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	nc, err := client.DefaultDialer(dialing, "tcp", address)
	ctx, cancel = context.WithTimeout(ctx, timeout+3*time.Since(began))
	defer cancel()
	return ask(ctx, func(context.Context, string, string) (net.Conn, error) { return nc, err })
}

// Word sends a four-letter word to a server. Far servers get more time than timeout.
func Word(ctx context.Context, address, word string, timeout time.Duration) (string, error) {
	return question(ctx, address, timeout, func(ctx context.Context, dial client.Dialer) (string, error) {
		return client.Ask(ctx, dial, address, word)
	})
}

// AskSelf asks the server at address about itself.
func AskSelf(ctx context.Context, address string) (*Self, error) {
	return AskSelfWithin(ctx, address, AskTime)
}

// AskSelfWithin is AskSelf with a timeout as for Word.
func AskSelfWithin(ctx context.Context, address string, timeout time.Duration) (*Self, error) {
	return question(ctx, address, timeout, func(ctx context.Context, dial client.Dialer) (*Self, error) {
		s, err := client.Status(ctx, dial, address)
		if err != nil {
			return nil, err
		}
		return &Self{*s, address}, nil
	})
}
