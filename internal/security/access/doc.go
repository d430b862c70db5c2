// Package access decides what the access rules allow. The rules say who may read and write below a path, in addition to the
// znodes' ACLs.
//
// A Rules value is immutable, so any goroutine may use it. A Guard applies the rules to one client. The client's own
// server consults the Guard before a write becomes a transaction, so the rules are not part of the replicated state.
// The package is pure, and knows only the paths of znodes.
package access
