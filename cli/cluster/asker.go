package cluster

import (
	"context"

	"github.com/zabkeeper/zabkeeper/internal/names"
	"github.com/zabkeeper/zabkeeper/server/remote"
)

// ServerSelf is a server's answer to the four-letter word self.
type ServerSelf = remote.Self

// Limits of package remote.
const (
	AskTime               = remote.AskTime
	OperatorFrameBytesMax = remote.OperatorFrameBytesMax
)

// Functions that commands share with servers. Word sends a four-letter word, and Mute reports whether an error means that a
// server accepted the connection but did not answer.
var (
	Word          = remote.Word
	AskSelf       = remote.AskSelf
	AskSelfWithin = remote.AskSelfWithin
	Mute          = remote.Mute
	Close         = remote.Close
	NotOperator   = remote.NotOperator
	ThisHost      = names.ThisHost
)

// Operate sends an operator's command to a server.
func Operate(ctx context.Context, address, command string) (string, error) {
	return Word(ctx, address, "oper "+command+"\n", AskTime)
}
