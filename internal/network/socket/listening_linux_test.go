package socket

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestListening(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.11:0")
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Skip("needs the address 127.0.0.11 on the loopback interface")
	}
	require.NoError(t, err)
	own := netip.MustParseAddrPort(l.Addr().String())
	if got := Listening(own.Port()); !slices.Contains(got, own.Addr()) {
		t.Errorf("got %v, want %v", got, own.Addr())
	}
	l.Close()
	if got := Listening(own.Port()); slices.Contains(got, own.Addr()) {
		t.Errorf("got %v after the listener was closed", got)
	}
}

func TestKernelAndTablesNameTheSameListeners(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", ":0"} {
		l, err := net.Listen("tcp", address)
		require.NoError(t, err)
		port := netip.MustParseAddrPort(l.Addr().String()).Port()
		asked, answered := askListening(port)
		inTables := listeningInTables(port)
		require.NoError(t, l.Close())
		if !answered {
			t.Skip("this kernel has no sock_diag")
		}
		require.NotEmpty(t, asked)
		require.ElementsMatch(t, inTables, asked)
	}
}
