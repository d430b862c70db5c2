package socket

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// Listening returns the addresses at which programs of this machine listen on a TCP port. On systems other than Linux it finds none.
func Listening(port uint16) (all []netip.Addr) {
	for _, name := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, err := os.Open(name)
		if err != nil {
			continue
		}
		all = append(all, listeningIn(table, port)...)
		_ = table.Close() // it was only read
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

// listenInTable is TCP_LISTEN in the kernel's tables.
const listenInTable = "0A"

// listeningIn returns the addresses that listen on a port according to one of the kernel's socket tables. The kernel
// lists listening sockets first, so this function stops at the first socket that is not listening. A great many of
// those may follow.
func listeningIn(table io.Reader, port uint16) (all []netip.Addr) {
	lines := bufio.NewScanner(table)
	lines.Scan() // the heading
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 4 || fields[3] != listenInTable {
			break
		}
		host, isPort := strings.CutSuffix(fields[1], fmt.Sprintf(":%04X", port))
		if address, valid := parseKernelAddress(host); isPort && valid {
			all = append(all, address)
		}
	}
	return all
}

// parseKernelAddress reads an address that is printed as 32-bit numbers, each in the machine's byte order.
func parseKernelAddress(text string) (netip.Addr, bool) {
	b, err := hex.DecodeString(text)
	if err != nil {
		return netip.Addr{}, false
	}
	for i := 0; i+4 <= len(b); i += 4 {
		binary.NativeEndian.PutUint32(b[i:], binary.BigEndian.Uint32(b[i:]))
	}
	address, valid := netip.AddrFromSlice(b)
	return address.Unmap(), valid
}
