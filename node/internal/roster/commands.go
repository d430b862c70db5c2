package roster

import "fmt"

// A command such as 'backup create' opens all its connections itself, because it may run where no server can connect to
// it. A server is not allowed to open all its connections itself, because the others can verify who it is only by
// dialing its address.

// isCommandLineTool reports whether the caller has a number from the range for commands. If the members or the node table use
// that number, it belongs to a server instead.
func (c *incomingPeer) isCommandLineTool() bool {
	return c.Server >= FirstTransientID && !c.record.relation.isMember() && c.record.listed == nil
}

// checkMayReceiveMessages refuses a caller that opens a connection to receive this server's messages, unless it is a command that
// may follow the cluster. A valid token is enough even if it is not redeemed yet, because only a leader redeems tokens.
func (r *Roster) checkMayReceiveMessages(c *incomingPeer) error {
	switch {
	case !c.Receives:
		return nil
	case !c.CallsOnly || !c.isCommandLineTool():
		return fmt.Errorf("server %d must accept connections at its address; only a command such as 'backup create' need not", c.Server)
	case c.Permission == Uninvited && !r.mayFollow(c):
		return &UninvitedError{Hello: c.Hello}
	}
	return nil
}
