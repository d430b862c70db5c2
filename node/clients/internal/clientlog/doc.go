// Package clientlog tells operators which clients were refused, disconnected or expired, and why.
//
// Contract.
//
//   - Each kind of refusal is one entry in refusals.go, with its message, its metric and its setting.
//   - Clients cannot flood the log: each line appears at most once a minute, and expiries are summarized.
//   - Methods of Log may be called with any lock held, because they only queue lines. The event loop writes them in Flush, without a lock.
package clientlog
