package socket

// Program is what the system knows about the program at the other end of a connection.
type Program struct {
	Found   bool // the program was found on this machine
	Trusted bool // it runs as root or as this program's user
	Vouches bool // it proved that it is not a forwarder; see package localauth
}
