package cluster

import (
	"context"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/names"
	"github.com/zabkeeper/zabkeeper/server/remote"
)

// Limits of package remote.
const (
	AskTime               = remote.AskTime
	OperatorFrameBytesMax = remote.OperatorFrameBytesMax
)

// Functions that commands share with servers.
var (
	Word        = remote.Word
	Close       = remote.Close
	NotOperator = remote.NotOperator
	ThisHost    = names.ThisHost
)

// Operate sends an operator's command to a server.
func Operate(ctx context.Context, address, command string) (string, error) {
	return Word(ctx, address, "oper "+command+"\n", AskTime)
}

// AskSelf asks the server at address about itself.
func AskSelf(ctx context.Context, address string) (*ServerSelf, error) {
	return AskSelfWithin(ctx, address, AskTime)
}

// AskSelfWithin is AskSelf with a timeout as for Word.
func AskSelfWithin(ctx context.Context, address string, timeout time.Duration) (*ServerSelf, error) {
	self, err := remote.AskSelfWithin(ctx, address, timeout)
	return (*ServerSelf)(self), err
}
