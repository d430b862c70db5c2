package launcher

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/internal/network/loopback"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

// local returns the numbers of the servers that run on this machine. It refuses a table that cannot be meant for this
// machine.
func (s *subject) local(ctx context.Context) ([]string, error) {
	for _, number := range s.own {
		if _, err := s.row(fmt.Sprint(number)); err != nil {
			return nil, err
		}
	}
	local, _ := s.splitRows(ctx)
	if len(local) == 0 {
		return nil, fmt.Errorf("no row of %s has an address of this machine (%s); "+
			"correct the table, or run this on its machines.\n"+
			"If others reach this machine through NAT, run this with the number of its row:\n  %s",
			s.table.Name, strings.Join(resolver.ThisHost(), ", "), s.commandFor("NUMBER"))
	}
	return numbersOf(local), s.checkLoopback(ctx)
}

// checkLoopback refuses a server that would listen only on loopback, although other machines must reach it.
func (s *subject) checkLoopback(ctx context.Context) error {
	rows := inOrder(s.table)
	i := slices.IndexFunc(rows, func(row config.Row) bool { return !s.isLocal(ctx, &row) })
	if i < 0 {
		return nil
	}
	remote := rows[i]
	for _, row := range rows {
		if !resolvesToLoopback(ctx, row.Host) || s.isIndirect(ctx, &row) {
			continue
		}
		advice := ""
		if isOwnName(ctx, row.Host) {
			advice = fmt.Sprintf(".\nIf others reach this machine as %s, run:\n  %s",
				row.Host, s.commandFor(s.numbersAt(row.Host)))
		}
		return fmt.Errorf("%s mixes loopback with other machines: server %d at %s could not reach server %d at %s, "+
			"which is a loopback address here; correct line %d or line %d%s",
			s.table.Name, remote.ConfiguredID(), remote.Host, row.ConfiguredID(), row.Host, remote.Line, row.Line, advice)
	}
	return nil
}

// numbersAt returns the numbers of a host's servers, in the format of --id.
func (s *subject) numbersAt(host string) string {
	rows := slices.DeleteFunc(inOrder(s.table), func(row config.Row) bool { return row.Host != host })
	return strings.Join(numbersOf(rows), ",")
}

// commandFor returns the command with which a user names this machine's rows.
func (s *subject) commandFor(numbers string) string {
	return fmt.Sprintf("%s %s %s --id %s",
		remedy.Quote(s.script), remedy.Quote(s.table.Name), remedy.Quote(s.data), numbers)
}

func (s *subject) remote(ctx context.Context) ([]string, error) {
	_, remote := s.splitRows(ctx)
	return numbersOf(remote), nil
}

// splitRows returns the rows whose servers this run starts, and the others.
func (s *subject) splitRows(ctx context.Context) (local, remote []config.Row) {
	for _, row := range inOrder(s.table) {
		if s.isNamed(&row) || len(s.own) == 0 && isHere(ctx, row.Host) {
			local = append(local, row)
		} else {
			remote = append(remote, row)
		}
	}
	return local, remote
}

func (s *subject) indirect(ctx context.Context) ([]string, error) {
	return s.chosenWithout(func(id uint32) bool { return !s.isIndirect(ctx, s.table.Row(id)) }), nil
}

func (s *subject) directAddresses(ctx context.Context) (addresses []string, err error) {
	for _, row := range s.direct(ctx, s.chosen).Rows {
		addresses = append(addresses, row.ClientAddress())
	}
	return addresses, nil
}

// direct returns a table of these rows with the addresses at which this machine reaches them. Behind NAT, a machine may
// be unable to reach its own public address, so its rows get loopback.
func (s *subject) direct(ctx context.Context, rows []config.Row) *config.Table {
	rows = slices.Clone(rows)
	for i := range rows {
		if s.isNamed(&rows[i]) && !isHere(ctx, rows[i].Host) {
			rows[i].Host = "127.0.0.1"
		}
	}
	return &config.Table{Name: s.table.Name, Rows: rows}
}

func (s *subject) isNamed(row *config.Row) bool {
	return slices.Contains(s.own, uint(row.ConfiguredID()))
}

// isLocal reports whether a row belongs to this machine.
func (s *subject) isLocal(ctx context.Context, row *config.Row) bool {
	return s.isNamed(row) || isHere(ctx, row.Host)
}

// isIndirect reports whether the user has claimed a row with --id, although listening on the row's address would not
// work. Either this machine lacks that address, as behind NAT, or the name resolves to loopback here.
func (s *subject) isIndirect(ctx context.Context, row *config.Row) bool {
	return s.isNamed(row) && (!isHere(ctx, row.Host) || isOwnName(ctx, row.Host))
}

// isHere reports whether this machine has the address of a host. The empty host, which a standalone server has, counts
// as this machine. Trying to listen at the address would prove nothing, because Linux's setting ip_nonlocal_bind allows
// listening at any address.
func isHere(ctx context.Context, host string) bool {
	return host == "" || resolver.IsHere(ctx, net.JoinHostPort(host, "0")) || isRoutedHere(ctx, host)
}

// isRoutedHere reports whether an IPv4 address of the host belongs to this machine. It also finds an address that no
// interface has, but that a local route gives to this machine. It connects a UDP socket from that address, which works
// only if the address is local, even with ip_nonlocal_bind. No packet is sent.
func isRoutedHere(ctx context.Context, host string) bool {
	addresses, _ := resolver.Lookup(ctx, host) // a name without an address is not here
	return slices.ContainsFunc(addresses, func(a netip.Addr) bool {
		const discardPort = 9
		conn, err := net.DialUDP("udp4", &net.UDPAddr{IP: a.AsSlice()}, &net.UDPAddr{IP: a.AsSlice(), Port: discardPort})
		return err == nil && conn.Close() == nil
	})
}

// isOwnName reports whether host is a name that resolves to loopback here, but may resolve to a real address elsewhere.
// Debian and Ubuntu map a machine's own name to 127.0.1.1.
func isOwnName(ctx context.Context, host string) bool {
	return net.ParseIP(host) == nil && !loopback.Is(host) && resolvesToLoopback(ctx, host)
}

func resolvesToLoopback(ctx context.Context, host string) bool {
	addresses, err := resolver.Lookup(ctx, host)
	return err == nil && !slices.ContainsFunc(addresses, func(a netip.Addr) bool { return !a.IsLoopback() })
}
