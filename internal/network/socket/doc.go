// Package socket handles the sockets underneath connections. It accepts, reads, writes and closes them, with or without
// TLS. It avoids blocking where possible, and bypasses Go's scheduler for system calls that cannot block
// (design note "TLS takes the path of a plain socket").
//
// Contract. A type that wraps a connection returns it from a method NetConn, as tls.Conn does. CloseWrite, Abort,
// TLSState and the socket options then work through any number of layers. TLS connections are made with ClientTLS and
// ServerTLS. The tests in the package named 'layout' check both rules.
//
// Use a Sender or a Receiver from one goroutine at a time. They do not close the connection. They never bypass another
// package's wrapper, which may buffer or count bytes, but call the wrapper's methods.
package socket
