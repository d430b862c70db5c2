package cluster

import (
	"errors"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client/remote"
)

// Asker returns a remote.Asker for the cluster's servers. It sends queries that need no session, such as four-letter
// words.
func (c *Cluster) Asker() remote.Asker {
	return remote.Asker{Dial: c.Dialer, TLS: c.Dialer != nil, Timeout: remote.AskTime}
}

// Failed is console.Failed, but gives the exit status for no servers if Dial or package remote has found none.
func Failed(err error) error {
	_, unreachable := errors.AsType[*UnreachableError](err)
	if _, none := errors.AsType[*remote.NoServerError](err); none || unreachable {
		return console.Exit(console.StatusNoServers, err)
	}
	return console.Failed(err)
}
