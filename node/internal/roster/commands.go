package roster

import "fmt"

// A command such as 'backup create' opens all its connections itself, because it may run where no
// server can call it. Servers cannot do that: only their addresses say who they are.

// isCommand reports whether the caller has a command's number. A node table may use such a number
// too, which makes it a server's.
func (c *caller) isCommand() bool {
	return c.Server >= HelperNumbers && !c.record.relation.isMember() && c.record.listed == nil
}

// checkReceiver refuses a caller that asks for this server's messages, unless it is a command that
// may follow. An unused token is enough, because only a leader redeems it.
func (r *Roster) checkReceiver(c *caller) error {
	switch {
	case !c.Receives:
		return nil
	case !c.CallsOnly || !c.isCommand():
		return fmt.Errorf("server %d must accept connections at its address; only a command such as 'backup create' need not", c.Server)
	case c.Permission == Uninvited && !r.mayFollow(c):
		return &UninvitedError{Hello: c.Hello}
	}
	return nil
}
