//go:build !linux

package socket

import "net/netip"

func askListening(uint16) (all []netip.Addr, answered bool) { return nil, false }
