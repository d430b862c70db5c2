// Package ipscheme parses the ids of ACL entries with the scheme "ip".
//
// Contract: it accepts what ZooKeeper accepts. Servers apply transactions with it, so its results never change.
package ipscheme

import (
	"net/netip"
	"strconv"
	"strings"
)

// Parse parses an address or a network like 10.0.0.0/8. Numbers may have a sign and leading
// zeros, as in ZooKeeper.
func Parse(s string) (netip.Prefix, bool) {
	text, bitsText, network := strings.Cut(s, "/")
	addr, ok := parseIPv4(text)
	if !ok {
		var err error
		if addr, err = netip.ParseAddr(text); err != nil || addr.Zone() != "" {
			return netip.Prefix{}, false
		}
	}
	var bits int
	if network {
		n, err := strconv.ParseInt(bitsText, 10, 32)
		if err != nil {
			return netip.Prefix{}, false
		}
		bits = int(n)
	} else {
		addr = addr.Unmap()
		bits = addr.BitLen()
	}
	p, err := addr.Prefix(bits)
	return p, err == nil
}

func parseIPv4(s string) (netip.Addr, bool) {
	parts := strings.Split(s, ".")
	var b [4]byte
	if len(parts) != len(b) {
		return netip.Addr{}, false
	}
	for i, part := range parts {
		n, err := strconv.ParseInt(part, 10, 32)
		if err != nil || n < 0 || n > 255 {
			return netip.Addr{}, false
		}
		b[i] = byte(n)
	}
	return netip.AddrFrom4(b), true
}
