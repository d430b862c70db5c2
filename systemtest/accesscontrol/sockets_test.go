package accesscontrol_test

import (
	"encoding/hex"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// listening returns the addresses at which a process accepts TCP connections, as the kernel has them.
func listening(t *testing.T, pid int) (addresses []string) {
	t.Helper()
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	own := map[string]bool{}
	for _, d := range descriptors {
		target, _ := os.Readlink(d) // it may have been closed
		own[target] = true
	}
	for _, table := range []string{"tcp", "tcp6"} {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", pid, table)) // a machine may lack IPv6
		for line := range strings.Lines(string(text)) {
			const listens = "0A"
			if f := strings.Fields(line); len(f) > 9 && f[3] == listens && own["socket:["+f[9]+"]"] {
				addresses = append(addresses, kernelAddress(t, f[1]))
			}
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

func kernelAddress(t *testing.T, text string) string {
	host, port, _ := strings.Cut(text, ":")
	b, err := hex.DecodeString(host)
	number, err2 := strconv.ParseUint(port, 16, 16)
	if err != nil || err2 != nil {
		t.Fatalf("the kernel lists %q", text)
	}
	for word := range slices.Chunk(b, 4) {
		slices.Reverse(word) // all supported processors are little-endian
	}
	a, _ := netip.AddrFromSlice(b)
	return netip.AddrPortFrom(a.Unmap(), uint16(number)).String()
}

// forwarded is a connection as a forwarder of root makes it: the kernel shows the server's user, but no program vouches for it,
// because the client library cannot see its socket.
type forwarded struct{ net.Conn }
