// Package output holds the replies and watch events that a server's clients have not read yet.
//
// Contract.
//
//   - Bytes leave in the order in which they were added.
//   - Memory counts the output of all connections. Replies are also charged to a budget (see package budget), so that
//     further long replies wait for a permit. Events cannot wait, and are not charged. If the total exceeds its limit,
//     Memory reports an overflow, and the caller must drop some output.
//   - Small buffers do not count, unless they were filled with a permit. So the usual request touches nothing that
//     connections share.
//   - The caller guards an Output with a lock. Only Output.RetainedBytes and Output.HasSources may be called without it.
package output
