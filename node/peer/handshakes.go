package peer

import (
	"net"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

// handshakes holds the accepted connections that have not sent a hello yet, oldest first. If there are too many, it
// closes one from the address that has the most. So a host that opens many connections loses its own connections, and
// the other servers keep theirs.
type handshakes struct {
	mu   sync.Mutex
	open []net.Conn
}

func (h *handshakes) addEvictingIfFull(c net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.open) >= handshakesMax {
		i := h.oldestOfBusiestHost()
		socket.Abort(h.open[i])
		h.open = slices.Delete(h.open, i, i+1)
	}
	h.open = append(h.open, c)
}

func (h *handshakes) remove(c net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open = slices.DeleteFunc(h.open, func(o net.Conn) bool { return o == c })
}

// oldestOfBusiestHost returns the index of the oldest connection from the address with the most connections.
func (h *handshakes) oldestOfBusiestHost() (oldest int) {
	first, count := map[string]int{}, map[string]int{}
	most := 0
	for i, c := range h.open {
		host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
		count[host]++
		if count[host] == 1 {
			first[host] = i
		}
		if count[host] > most {
			most, oldest = count[host], first[host]
		}
	}
	return oldest
}
