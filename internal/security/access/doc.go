// Package access decides what the access rules allow. The rules say who may read and write below a path, in addition to the
// znodes' ACLs.
//
// Rules never change, so any goroutine may use them. A Guard applies them to one client. The client's own server asks it, before a
// write becomes a transaction, so the rules are no part of the replicated state. The package is pure, and knows nothing about znodes
// but their paths.
package access
