// Package client talks ZooKeeper's client protocol to zabkeeper and to
// ZooKeeper itself.
//
// A Client has one session. Dial opens it. A program that runs for a long time calls
// DialService instead, whose client outlasts its sessions. All methods are safe for concurrent
// use and share one connection: requests are pipelined and answered in the order
// they were sent. When the connection is lost, the client connects to the next
// server, resumes the session, and sends its credentials and watches again.
//
// What callers need to know:
//
//   - A request that was in flight when the connection broke fails with
//     ErrConnectionLoss: it may or may not have been carried out. The same is
//     true of a sent request whose context ends. With Options.RetryReads, the
//     client repeats such a request if it only reads.
//   - A request that was not sent yet waits for the next connection until its
//     context ends. It then fails with the context's error and ErrNotSent.
//   - With Options.RenewSession, the client continues with a new session after an
//     expiry. Otherwise expiry is final: every later call returns ErrSessionExpired,
//     and all watches end.
//   - Only a server can say that a session has expired, because sessions survive an
//     outage of the cluster. A session also counts as expired if the servers have
//     older data than it has seen, as after a restore.
//   - A call does not keep the byte slices it is given; the slices it returns
//     belong to the caller.
//   - Paths begin with a slash. If there is a chroot, the client prepends it to them.
//     The client checks paths before it sends them.
//   - Errors are *OpError around a sentinel: errors.Is(err, client.ErrNoNode).
//
// Close ends the session and every goroutine of the client.
package client
