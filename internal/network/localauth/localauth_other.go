//go:build !linux

package localauth

import "net"

// For does nothing on this system.
func For(net.Conn) (withdraw func()) { return func() {} }
