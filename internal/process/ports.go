package process

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// These ports are below the range that Linux assigns to outgoing connections. If they were in that range, such a
// connection could take a server's port while the server is down.
const (
	portMin  = 12_000
	portHigh = 22_000
	portMax  = 32_000
)

// ErrNoPorts says that all ports are taken.
var ErrNoPorts = errors.New("no free ports")

// handedOut holds the ports that FreePorts has returned.
var handedOut sync.Map

// FreePorts returns free loopback ports, each of them only once while this program runs. System tests coordinate among
// themselves, so that none takes the port of another test's server while that server is down.
func FreePorts(n int) ([]int, error) { return freePorts(n, portMin, portHigh) }

// FreeHighPorts is FreePorts for programs other than the system tests. It returns ports from a separate range.
func FreeHighPorts(n int) ([]int, error) { return freePorts(n, portHigh, portMax) }

func freePorts(n, first, end int) ([]int, error) {
	var ports []int
	for range 100 * n {
		port := first + rand.IntN(end-first)
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		defer func() { _ = l.Close() }()
		if _, duplicate := handedOut.LoadOrStore(port, true); duplicate {
			continue
		}
		if ports = append(ports, port); len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("%w: %d of %d from %d to %d", ErrNoPorts, len(ports), n, first, end)
}
