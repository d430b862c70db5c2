// Package output holds what a server has for its clients, and they have not read yet: replies, and watch events.
//
// Contract.
//
//   - Bytes leave in the order in which they were added.
//   - Memory counts the output of all connections. Replies are also charged to a budget, so that further long ones wait. Events cannot
//     wait, and are not charged. If the sum exceeds its limit, Memory reports an overflow, and the caller must drop some output.
//   - Small buffers do not count, unless a turn has filled them. So the usual request touches nothing that connections share.
//   - The caller guards an Output with a lock. Only Output.Memory and Output.HasSources may be called without it.
package output
