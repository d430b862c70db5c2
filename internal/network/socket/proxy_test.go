package socket

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"
)

// readProxyFrom sends b as a proxy, and returns the result of ReadProxy and the bytes after the header.
func readProxyFrom(t *testing.T, b []byte) (netip.AddrPort, string, error) {
	t.Helper()
	proxy, server := net.Pipe()
	go func() {
		_, _ = proxy.Write(b)
		_ = proxy.Close()
	}()
	from, err := ReadProxy(server)
	rest, _ := io.ReadAll(server)
	return from, string(rest), err
}

func TestProxy(t *testing.T) {
	for _, client := range []string{"10.1.2.3:4567", "[2001:db8::1]:99"} {
		want := netip.MustParseAddrPort(client)
		header := AppendProxy(nil, want, netip.MustParseAddrPort("10.0.0.1:2181"))
		if got, rest, err := readProxyFrom(t, append(header, "hello"...)); got != want || err != nil || rest != "hello" {
			t.Errorf("%s: got %v, %v, followed by %q", client, got, err, rest)
		}
		for cut := range header {
			if _, _, err := readProxyFrom(t, header[:cut]); err == nil {
				t.Errorf("the first %d bytes of a header are accepted", cut)
			}
		}
	}
	if _, _, err := readProxyFrom(t, make([]byte, 45)); !errors.Is(err, ErrProxy) {
		t.Errorf("a client without a proxy: %v", err)
	}
}
