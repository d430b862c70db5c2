// Package network groups what is below the protocols: DNS lookups, TCP and TLS sockets, and the proof that the other end of a
// socket is a process on this machine.
//
// These packages move bytes, and do not interpret them.
package network
