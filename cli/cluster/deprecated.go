package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/server/remote"
)

// The functions in this file get no Cluster, so they encrypt as the last Flags.Find has asked for. Commands use the methods of Cluster.

// foundDialer is the last dialer that any Flags have loaded.
var foundDialer atomic.Pointer[client.Dialer]

// lastFound returns a cluster without servers that has foundDialer.
func lastFound() *Cluster {
	if dialer := foundDialer.Load(); dialer != nil {
		return &Cluster{Dialer: *dialer}
	}
	return new(Cluster)
}

// Questions that need no session. Word sends a four-letter word.
var (
	Word = func(ctx context.Context, address, word string, timeout time.Duration) (string, error) {
		return remote.Asker{Dial: lastFound().Dialer, Timeout: timeout}.Word(ctx, address, word)
	}
	AskSelf = func(ctx context.Context, address string) (*remote.Self, error) {
		return lastFound().Asker().Self(ctx, address)
	}
	AskSelfWithin = func(ctx context.Context, address string, timeout time.Duration) (*remote.Self, error) {
		return remote.Asker{Dial: lastFound().Dialer, Timeout: timeout}.Self(ctx, address)
	}
)

// Operate sends an operator's command to a server.
func Operate(ctx context.Context, address, command string) (string, error) {
	return lastFound().Asker().Operate(ctx, address, command)
}

// AskServers fills in what the servers at these addresses answer. timeout is as for Word.
func AskServers(ctx context.Context, servers []ServerStatus, timeout time.Duration) {
	askServers(ctx, remote.Asker{Dial: lastFound().Dialer, Timeout: timeout}, servers)
}

// Probe is Cluster.Probe for the server at an address.
func Probe(ctx context.Context, address string, env *Environment) error {
	return lastFound().At([]string{address}).Probe(ctx, env.Stdout)
}

// ReasonOrTLS is Cluster.Reason.
func ReasonOrTLS(ctx context.Context, server string, err error) string {
	return lastFound().Reason(ctx, server, err)
}

// Old is Cluster.Old.
func Old(ctx context.Context, address string) (*Cluster, error) {
	return lastFound().Old(ctx, address)
}
