// Package connectstring deals with the ways in which people miswrite HOST:PORT,HOST:PORT/CHROOT. Commands and Go programs
// share it, so that they treat the same text alike.
package connectstring

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

// Split separates the hosts from the chroot, which begins with its slash, or is empty.
func Split(s string) (hosts, chroot string) {
	rest, _ := resolver.ServiceName(s)
	if slash := strings.IndexByte(rest, '/'); slash >= 0 {
		chroot = rest[slash:]
	}
	return strings.TrimSuffix(s, chroot), chroot
}

// Normalize separates the hosts with commas. People also write spaces, semicolons or quotes into variables and files.
func Normalize(s string) string {
	hosts, _ := Split(s)
	return strings.Join(strings.FieldsFunc(hosts, isSeparator), ",") + s[len(hosts):]
}

func isSeparator(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,;"'`, r) }

// ChrootWarning returns a warning if the chroot seems to contain further hosts, as that of a:2181/app,b:2181/app does,
// and otherwise "". Such a chroot is valid, and ZooKeeper's clients read it in the same way.
func ChrootWarning(servers []string, chroot string) string {
	parts := strings.FieldsFunc(chroot, isSeparator)
	for i := 1; i < len(parts); i++ {
		host, _, _ := strings.Cut(parts[i], "/")
		repeatsChroot := host != "" && parts[i][len(host):] == parts[0]
		if repeatsChroot || isAddress(host) || resemblesAny(host, servers) {
			return fmt.Sprintf("the chroot is %q, so %s is not used as a server; write the chroot once, after the last host",
				chroot, host)
		}
	}
	return ""
}

// isAddress reports whether s is HOST:PORT or an IP address.
func isAddress(s string) bool {
	if _, err := netip.ParseAddr(strings.Trim(s, "[]")); err == nil {
		return true
	}
	_, port, _ := net.SplitHostPort(s) // no port after an error
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil
}

// resemblesAny reports whether a name differs from that of a server only in its digits, as zk2 does from zk1.
func resemblesAny(name string, servers []string) bool {
	return slices.ContainsFunc(servers, func(server string) bool {
		host, _, err := net.SplitHostPort(server)
		return err == nil && !isAddress(host) && withoutDigits(host) == withoutDigits(name)
	})
}

func withoutDigits(s string) string { return strings.Join(strings.FieldsFunc(s, unicode.IsDigit), "") }
