// Package tree is the replicated state of one server: znodes, sessions, ACLs and quotas. Only
// transactions change it; clients read it in between.
//
// Contract.
//
//   - Apply is deterministic: the same transactions in the same order give the same state, the same
//     results and the same Digest on every server. It uses no local input: time, identities and
//     settings are part of the transaction.
//   - Apply accepts any bytes. It returns a result or an error code, and a transaction that fails
//     changes only LastApplied.
//   - Each transaction and each read has a budget, see budget.go, so no request makes a server hold its lock for long.
//     Cost reports how much work it was. If a transaction fires very many events, a BatchSink gets the rest as one
//     batch that all watchers share.
//   - Bytes and WatchRegistry.Bytes estimate the memory of the state. Apply never refuses for lack of memory, because
//     servers have different amounts of it; instead, the leader checks Growth before it proposes.
//   - CheckForm checks everything that does not depend on the state, so that a server can refuse a
//     malformed write before proposing it.
//   - The caller does the locking. Apply, BeginImage and Image.Close need exclusive access. Read,
//     WatchRequest and Image.Next may run concurrently with each other, but not with Apply.
//     WatchRequest and the methods of WatchRegistry also exclude each other.
//   - An Image is the exact state at one zxid, written while transactions continue: before Apply
//     changes a node, it writes the old version to the image.
//
// The package is pure: no clock, no goroutine, no lock, no I/O.
package tree
