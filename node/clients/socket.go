package clients

// Socket sends bytes to a client, and runs the connection's worker. No method blocks.
type Socket interface {
	// Send sends as much as the socket accepts now. If some of b is left, the caller passes it to SendRest.
	Send(b []byte) (int, error)
	// SendRest sends b as the client reads, and then calls Conn.OnSendDone. If the client reads nothing for too
	// long, OnSendDone gets an error.
	SendRest(b []byte)
	// CloseWrite closes the sending side.
	CloseWrite()
	Close()
	// Wake makes a parked connection step again. It may be called with any lock held.
	Wake()
	// Forward connects the client to one of these servers of another cluster, beginning with the bytes that it has sent
	// so far, and calls Conn.OnProxyResult. Once one of the servers has answered, the Conn receives no more bytes from the
	// client, but only the error that ends the connection.
	Forward(received []byte, servers []string)
	// StopForwarding makes Forward give up, unless a server has answered.
	StopForwarding()
}

// Inspector is a Socket that can ask the system about the other end of its connection.
type Inspector interface {
	// HungUp reports whether the client has closed or reset the connection, even if bytes from it are still unread.
	HungUp() bool
	// UndeliveredBytes returns how many of the bytes that Send has accepted are not on the client's machine yet.
	UndeliveredBytes() int
}
