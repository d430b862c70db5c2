package client

import "context"

// DialService is Dial for a program that runs for a long time. It sets Options.RenewSession and Options.RetryReads, so the
// client outlasts restarts of the servers, outages and expiries, and reads wait for the next connection. It never repeats
// a write: one that fails with ErrConnectionLoss may or may not have been carried out.
//
// A renewed session has lost what the old one held: its ephemeral znodes, and with them its locks and claims, and the
// watches of GetW, ExistsW and ChildrenW. Each recipe either reports the loss to its caller, or restores its znodes and
// watches. The exception is a member of a Group, which must call Join again. Logins and the watches of AddWatch stay. The
// client ends only by Close, or if a server refuses its login.
//
// Package environment fills o from the variables that zabkeeper's commands read.
func DialService(ctx context.Context, o Options) (*Client, error) {
	o.RenewSession = true
	o.RetryReads = true
	return Dial(ctx, o)
}
