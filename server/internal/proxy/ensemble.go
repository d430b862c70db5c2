package proxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"sync"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Ensemble says where this server and the others of a ZooKeeper ensemble accept clients.
type Ensemble struct {
	Config        *config.Config
	Table         *config.Table
	ClientAddress string      // where this server listens for clients
	TLS           *tls.Config // has this server's certificate; nil without TLS
}

// ServerLineWithClientPort returns the line of the server with the row r. If that may leave the client port to the server's
// zoo.cfg, it gets this server's port, which is usually the same in every zoo.cfg.
func (e Ensemble) ServerLineWithClientPort(r *config.Row) wire.EnsembleServer {
	line := *r.Server()
	if line.ClientPort != 0 || line.SecurePort != 0 && !e.hasClientPortSetting() {
		return line
	}
	_, text, _ := net.SplitHostPort(e.ClientAddress)
	port, _ := strconv.ParseUint(text, 10, 16) // the settings were checked
	line.ClientHost, line.ClientPort = r.Host, uint16(port)
	return line
}

// hasClientPortSetting reports whether this server has a plain port that is not in its line.
func (e Ensemble) hasClientPortSetting() bool {
	own := e.Table.Row(e.Config.ID)
	return own != nil && own.ClientPort == 0 && !e.Config.TLS.Required
}

// ClientAddresses returns where clients connect to the server with the row r; see ServerLineWithClientPort. Both are the same if
// it has only a secure port. If its line has none, the result assumes this server's secureClientPort.
func (e Ensemble) ClientAddresses(r *config.Row) (plain, encrypted string) {
	line := e.ServerLineWithClientPort(r)
	_, port, _ := net.SplitHostPort(e.Config.TLS.Address)
	return memberlist.Address(&line, false), cmp.Or(memberlist.SecureAddress(&line), net.JoinHostPort(r.Host, port))
}

// usesSecurePort reports whether this server's clients with TLS go to another server's secure port, and not to its client port.
func (e Ensemble) usesSecurePort(r *config.Row) bool {
	return e.Config.TLS.Address != "" || e.Config.TLS.Required && r.Server().SecurePort != 0
}

// FindZooKeeper returns the address for clients of another server that runs ZooKeeper, or "".
func (e Ensemble) FindZooKeeper(ctx context.Context) string {
	found := make([]string, len(e.Table.Rows))
	var wg sync.WaitGroup
	for i, m := range e.Table.Rows {
		if m.ID == e.Config.ID {
			continue
		}
		wg.Go(func() {
			address, _ := e.ClientAddresses(&m)
			reply, _ := remote.Word(ctx, address, "srvr", askOthersTimeout) // without a reply, assume no ZooKeeper
			if remote.ParseSrvr(reply).IsZooKeeper() {
				found[i] = address
			}
		})
	}
	wg.Wait()
	return cmp.Or(found...)
}

// startUpstream returns the upstream for the ZooKeeper with the given number. It returns nil if the table has no such
// server, for example if the number is 0.
func (e Ensemble) startUpstream(id zxid.ServerID) *upstream {
	m := e.Table.Row(uint32(id))
	if m == nil {
		return nil
	}
	row := *m
	plain, encrypted := e.ClientAddresses(m)
	to := newProbingUpstream(plain, func(ctx context.Context) eligibility { return e.probeEligibility(ctx, &row, true) })
	to.id = id
	if e.usesSecurePort(m) {
		to.secureAddress = encrypted
	}
	return to
}

// probeEligibility finds out which clients another server can serve, by connecting to its client addresses. Those
// addresses are guesses unless its server line has them. The argument 'leads' says that the other server should be the
// leader.
func (e Ensemble) probeEligibility(ctx context.Context, to *config.Row, leads bool) (result eligibility) {
	c := e.Config
	plain, encrypted := e.ClientAddresses(to)
	ownPlain, _ := e.ClientAddresses(e.Table.Row(c.ID))
	ownAddress := cmp.Or(c.TLS.Address, e.ClientAddress)
	if !e.usesSecurePort(to) {
		encrypted = plain
	}
	tlsOnly := memberlist.IsTLSOnly(new(e.ServerLineWithClientPort(to)))
	if tlsOnly && !c.TLS.Required {
		result.plain = fmt.Errorf("server %d accepts only clients with TLS", to.ID)
	}
	// If both servers have the same client address, as with 127.0.0.1:12181 in each server line, that address is valid
	// only on each server's own machine.
	if to.ClientPort != 0 && plain == ownPlain && e.usesSecurePort(to) {
		result.plain = fmt.Errorf("server %d accepts clients without TLS only on its own machine", to.ID)
	} else if err := checkReachable(ctx, plain, e.ClientAddress, leads && !c.TLS.Required && !tlsOnly); err != nil {
		result.unreachable = fmt.Errorf("server %d does not accept clients at %s: %w", to.ID, plain, err)
		return eligibility{plain: result.unreachable, encrypted: result.unreachable, unreachable: result.unreachable, retry: true}
	}
	// Refuse Kerberos clients in advance, because kazoo gives up permanently if its connection ends during the login.
	if isHostPrincipal(c.SASL.Principal, e.Table.Row(c.ID).Host, to.Host) {
		result.plain = fmt.Errorf("server %d may be unable to read Kerberos tickets for %s", to.ID, c.SASL.Principal)
		result.encrypted = result.plain
		return result
	}
	if e.TLS == nil {
		return result
	}
	theirs, err := certificateAt(ctx, encrypted, ownAddress)
	result.retry = err != nil
	if err != nil {
		result.encrypted = fmt.Errorf("server %d shows no certificate at %s: %w", to.ID, encrypted, err)
	} else if !isAcceptedInPlaceOf(theirs, e.TLS) {
		result.encrypted = fmt.Errorf("the certificate of server %d lacks names of this server's, or is from another CA", to.ID)
	}
	return result
}
