package replica

import (
	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/wire"
)

// This file has the names of the roster that packages outside node need.

// HelperNumbers is the lowest server number that a command such as 'backup create' uses when it follows a cluster. It is far
// above the numbers of members.
const HelperNumbers = roster.HelperNumbers

type (
	// MisconfiguredError means that this server must stop, because it was started with wrong settings.
	MisconfiguredError = roster.MisconfiguredError
	// RivalError stops a server that founded its cluster alone, as another server of its node table did.
	RivalError = roster.RivalError
)

// ErrToken is returned for an invalid token.
var ErrToken = roster.ErrToken

// ServersOnly returns an entry of an access list that allows only the super user.
func ServersOnly() wire.ACL { return roster.ServersOnly() }
