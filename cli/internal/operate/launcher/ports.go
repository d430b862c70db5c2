package launcher

import (
	"context"
	"fmt"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// releaseTime is how long checkPorts waits for a port. After 'rm -rf run', the earlier servers take about a second to end.
const releaseTime = 3 * time.Second

// checkPorts fails unless the chosen servers can listen. Without this check, the scripts could mistake another program
// on those ports for the servers.
func (s *subject) checkPorts(ctx context.Context) ([]string, error) {
	own := s.ownPorts()
	for _, row := range s.chosen {
		host := row.Host
		if s.isIndirect(ctx, &row) {
			host = ""
		} else if !isHere(ctx, host) {
			return nil, fmt.Errorf("%s:%d: server %d cannot run on this machine, which does not have the address %s.\n"+
				"If others reach it there through NAT, run:\n  %s",
				s.table.Name, row.Line, row.ConfiguredID(), host, s.commandFor(fmt.Sprint(row.ConfiguredID())))
		}
		if err := s.checkEarlierID(ctx, row); err != nil {
			return nil, err
		}
		for _, port := range []uint16{row.ElectionPort, row.LeaderPort, row.ClientPort} {
			address := net.JoinHostPort(host, fmt.Sprint(port))
			var err error
			if port == 0 || slices.Contains(own, port) {
				// The port is either unset or held by one of our own servers, so check only that the host is valid.
				err = tryListening(ctx, net.JoinHostPort(host, "0"))
			} else {
				err = awaitPort(ctx, address)
			}
			if errno.Is(err, syscall.EADDRINUSE) {
				return nil, fmt.Errorf("server %d cannot start, because %s is in use; "+
					"stop the program that has it, or name a node table with other ports", row.ConfiguredID(), address)
			}
			if err != nil {
				return nil, fmt.Errorf("%s:%d: server %d cannot run on this machine: %w",
					s.table.Name, row.Line, row.ConfiguredID(), err)
			}
		}
		if s.runsElsewhere(ctx, row) {
			return nil, fmt.Errorf("server %d already runs at %s; name this machine's own row with --id",
				row.ConfiguredID(), row.ClientAddress())
		}
		if row.AdminPort != 0 && !slices.Contains(own, row.AdminPort) {
			s.checkAdminPort(ctx, row)
		}
	}
	return nil, nil
}

// checkEarlierID fails if this row's port is held by a server that was started here earlier with a wrong --id. The
// scripts would not stop that server.
func (s *subject) checkEarlierID(ctx context.Context, row config.Row) error {
	if !s.isNamed(&row) || slices.Contains(s.running, uint(row.ConfiguredID())) {
		return nil
	}
	for _, other := range s.table.Rows {
		isMisplaced := slices.Contains(s.running, uint(other.ConfiguredID())) && !s.isLocal(ctx, &other)
		if isMisplaced && other.ClientPort == row.ClientPort {
			return fmt.Errorf("server %d cannot start, because this machine already runs server %d; "+
				"if that was a mistake, run 'kill.sh %[2]d' first", row.ConfiguredID(), other.ConfiguredID())
		}
	}
	return nil
}

// runsElsewhere reports whether the row's server already runs on another machine, which means that --id is wrong. If
// the machines share DATA_DIR, starting it here would end the other machine's server.
func (s *subject) runsElsewhere(ctx context.Context, row config.Row) bool {
	if isHere(ctx, row.Host) || slices.Contains(s.running, uint(row.ConfiguredID())) {
		return false
	}
	servers, err := s.survey(ctx, &config.Table{Name: s.table.Name, Rows: []config.Row{row}})
	return err == nil && servers[0].Self != nil && servers[0].Self.Number == row.ID
}

// checkAdminPort warns if the admin port is not available. That is no error, because a server can run without its web
// page.
func (s *subject) checkAdminPort(ctx context.Context, row config.Row) {
	if err := tryListening(ctx, fmt.Sprintf("localhost:%d", row.AdminPort)); err != nil {
		_, _ = fmt.Fprintf(s.warnings, "warning: server %d gets no web page: %v\n", row.ConfiguredID(), err)
	}
}

// ownPorts returns the ports of the running servers. Those ports count as free, because the scripts stop a running
// server before another one needs its ports.
func (s *subject) ownPorts() (ports []uint16) {
	for _, number := range s.running {
		table, _ := s.startedWith(fmt.Sprint(number))
		if table == nil {
			continue
		}
		if row := table.Row(parseNumber(fmt.Sprint(number))); row != nil {
			ports = append(ports, row.ElectionPort, row.LeaderPort, row.ClientPort, row.AdminPort)
		}
	}
	return ports
}

func awaitPort(ctx context.Context, address string) error {
	deadline := time.Now().Add(releaseTime)
	for {
		err := tryListening(ctx, address)
		// A successful listen is no proof: macOS allows it even if another program listens on that port on all
		// addresses.
		if err == nil && accepts(ctx, address) {
			err = syscall.EADDRINUSE
		}
		if !errno.Is(err, syscall.EADDRINUSE) || time.Now().After(deadline) {
			return err
		}
		wait.For(100*time.Millisecond, ctx.Done())
	}
}

func accepts(ctx context.Context, address string) bool {
	conn, err := resolver.DialWithin(ctx, time.Second, address)
	return err == nil && conn.Close() == nil
}

func tryListening(ctx context.Context, address string) error {
	listener, err := resolver.ListenContext(ctx, address)
	if err != nil {
		return err
	}
	return listener.Close()
}
