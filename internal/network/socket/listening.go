package socket

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Listening returns the addresses at which programs of this machine listen on a TCP port. On systems other than Linux it finds none.
func Listening(port uint16) []netip.Addr {
	all, answered := askListening(port)
	if !answered {
		all = listeningInTables(port)
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

func listeningInTables(port uint16) (all []netip.Addr) {
	for _, name := range kernelTables {
		table, err := os.Open(name)
		if err != nil {
			continue
		}
		all = append(all, listeningIn(table, port)...)
		_ = table.Close() // it was only read
	}
	return all
}

// ProcessListens reports whether a process listens on a TCP port. That is known only on Linux, and only to users who may
// look at the process.
func ProcessListens(pid int, port uint16) (listens, isKnown bool) {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	files := map[string]bool{}
	for _, link := range links {
		if target, err := os.Readlink(link); err == nil {
			files[target] = true
		}
	}
	for _, name := range kernelTables {
		table, _ := os.Open(name) // a missing table has no rows
		for _, row := range listeningRows(table, port) {
			const inodeColumn = 9
			listens = listens || len(row) > inodeColumn && files["socket:["+row[inodeColumn]+"]"]
		}
		_ = table.Close() // it was only read
	}
	return listens, len(files) > 0
}

var kernelTables = []string{"/proc/net/tcp", "/proc/net/tcp6"}

// listenInTable is TCP_LISTEN in the kernel's tables.
const listenInTable = "0A"

// listeningIn returns the addresses that listen on a port according to one of the kernel's socket tables.
func listeningIn(table io.Reader, port uint16) (all []netip.Addr) {
	for _, row := range listeningRows(table, port) {
		host, _, _ := strings.Cut(row[1], ":")
		if address, valid := parseKernelAddress(host); valid {
			all = append(all, address)
		}
	}
	return all
}

// listeningRows returns the fields of each socket that listens on a port. The kernel lists listening sockets first, so
// this function stops at the first socket that is not listening. A great many of those may follow.
func listeningRows(table io.Reader, port uint16) (rows [][]string) {
	lines := bufio.NewScanner(table)
	lines.Scan() // the heading
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 4 || fields[3] != listenInTable {
			break
		}
		if strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", port)) {
			rows = append(rows, fields)
		}
	}
	return rows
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
