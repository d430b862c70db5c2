package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/localauth"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/wire"
)

// DefaultDialer opens the connections of FourLetterWord, of Operate, and of clients without Options.Dialer. It uses
// plain TCP. While DNS is slow or down, it uses the last known addresses of a name. A program may replace it at
// startup.
var DefaultDialer = resolver.Dial

// wordReplyBytesMax bounds the reply to a four-letter word.
const wordReplyBytesMax = 64 << 20

// FourLetterWord sends a command such as "srvr", including any arguments, to the server at addr and returns the reply.
func FourLetterWord(ctx context.Context, addr, word string) (string, error) {
	if len(word) < 4 {
		return "", fmt.Errorf("%w: %q is not a four-letter word", ErrOptions, word)
	}
	return Ask(ctx, DefaultDialer, addr, word)
}

// Ask is FourLetterWord over a connection that the given Dialer opens.
func Ask(ctx context.Context, dial Dialer, addr, word string) (string, error) {
	return ask(ctx, dial, addr, strings.TrimSpace(word), word)
}

// Ask sends a four-letter word to the client's current server, over another connection with the same encryption.
func (c *Client) Ask(ctx context.Context, word string) (string, error) {
	return Ask(ctx, c.opt.Dialer, c.Server(), word)
}

// ErrNotZabkeeper is returned by Status if another program answers.
var ErrNotZabkeeper = errors.New("does not answer like a zabkeeper server")

// Status asks the server at addr about itself and its cluster, with the four-letter word "self". ZooKeeper does not
// know that word.
func Status(ctx context.Context, dial Dialer, addr string) (*wire.ServerStatus, error) {
	text, err := Ask(ctx, dial, addr, "self")
	if err != nil {
		return nil, err
	}
	var s wire.ServerStatus
	if json.Unmarshal([]byte(text), &s) != nil {
		return nil, fmt.Errorf("%s %w: %.80q", addr, ErrNotZabkeeper, text)
	}
	return &s, nil
}

// Operate sends an operator's command, such as "elect", to the server at addr and returns the reply. It needs no
// session. The server's setting "operators" says who may do that.
func Operate(ctx context.Context, addr, command string) (string, error) {
	return ask(ctx, DefaultDialer, addr, command, "oper "+command+"\n")
}

func ask(ctx context.Context, dial Dialer, addr, command, text string) (string, error) {
	nc, err := dial(ctx, "tcp", addr)
	if err != nil {
		return "", err
	}
	defer nc.Close()                                                           //nolint:errcheck // nothing to flush
	defer context.AfterFunc(ctx, func() { nc.SetDeadline(time.Unix(1, 0)) })() //nolint:errcheck // ends the read
	// These commands are for operators. If the server runs on this machine, prove to it that a local program is sending
	// them.
	if strings.HasPrefix(text, "oper") || text == "roll" {
		defer localauth.For(nc)()
	}
	if _, err = io.WriteString(nc, text); err != nil {
		return "", fmt.Errorf("%s to %s: %w", command, addr, err)
	}
	reply, err := io.ReadAll(io.LimitReader(nc, wordReplyBytesMax))
	switch {
	case ctx.Err() != nil:
		err = ctx.Err()
	case len(reply) > 0 && errno.Is(err, syscall.ECONNRESET): // ZooKeeper may reset the connection after its reply
		err = nil
	}
	if err != nil {
		return "", fmt.Errorf("%s to %s: %w", command, addr, err)
	}
	return string(reply), nil
}

// Line finds the line that begins with prefix in the reply to a four-letter word, and returns the rest of that line. It
// returns "" if there is no such line.
func Line(reply, prefix string) string {
	for line := range strings.Lines(reply) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}
