package remote

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

const serviceAddress = "192.0.2.9:2181"

// service imitates three servers, and an address that leads to each in turn. Server 1 leads.
type service struct {
	outside     bool // the servers' own addresses cannot be reached
	earlier     bool // the answer to self lacks that to srvr
	connections atomic.Uint32
}

func (s *service) dial(_ context.Context, _, address string) (net.Conn, error) {
	var number uint32
	if address == serviceAddress {
		number = s.connections.Add(1)%3 + 1
	} else if _, err := fmt.Sscanf(address, "192.0.2.%d:2181", &number); err != nil || s.outside {
		return nil, syscall.ECONNREFUSED
	}
	ours, theirs := net.Pipe()
	go s.answer(theirs, number)
	return ours, nil
}

func (s *service) answer(c net.Conn, number uint32) {
	defer c.Close()
	var self diagnosis.Self
	self.Number = number
	self.Cluster = "c"
	self.Leader = 1
	self.Mode = "follower"
	if number == self.Leader {
		self.Mode = "leader"
	}
	for i := range 3 {
		self.Members = append(self.Members, fmt.Sprintf("server.%d=192.0.2.%[1]d:1:2:participant;192.0.2.%[1]d:2181", i+1))
	}
	srvr := fmt.Sprintf("Mode: %s\nConnections: %d\n", self.Mode, number)
	if !s.earlier {
		self.Srvr = srvr
	}
	word := make([]byte, 4)
	io.ReadFull(c, word)
	if string(word) == "srvr" {
		io.WriteString(c, srvr)
	} else {
		json.NewEncoder(c).Encode(&self)
	}
}

// TestSurveyThroughAService: each row describes one server, also in the later rounds of 'status --watch'.
func TestSurveyThroughAService(t *testing.T) {
	for name, s := range map[string]*service{"inside": {}, "outside": {outside: true}, "earlier": {earlier: true}} {
		asker := Asker{Dial: s.dial, Timeout: time.Minute}
		servers := []diagnosis.Server{{Address: serviceAddress}}
		for range 4 {
			servers = asker.WithOthers(t.Context(), asker.Servers(t.Context(), servers))
			var numbers []uint32
			for _, row := range servers {
				numbers = append(numbers, row.ID)
				if s.outside && row.Advertised {
					continue
				}
				require.Equal(t, row.ID == 1, row.Role.Leads(), name)
				if !s.earlier {
					require.EqualValues(t, row.ID, row.Connections, name)
				}
			}
			require.ElementsMatch(t, []uint32{1, 2, 3}, numbers, name)
		}
	}
}
