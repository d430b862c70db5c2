package server

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/server/internal/kubernetes"
)

// A standalone ZooKeeper never listens at the host in its only server line, so many such lines name
// a host that does not exist. The server then runs as if it had no line
// (design note "A server listens where its own line says").

// unusedLineFile is in the data directory of a standalone server that has never listened at the host in its server line.
const unusedLineFile = "unused-line"

// skipUnusableServerLine removes the only server line of a standalone server from the plan if the line's host is not this
// machine, and then returns a warning. A server that has already run with its line keeps it: other servers may have
// joined since, and the machine may only lack the address for the moment.
func (p *Plan) skipUnusableServerLine(ctx context.Context) *config.Problem {
	c := p.Config
	if !p.hasZooCfg() || len(p.Table.Rows) != 1 || c.VotersMin < 2 {
		return nil
	}
	own, host := p.ownRow(), p.ownRow().Host
	if own.ElectionPort == 0 || c.ListenOnAll || isWildcard(host) {
		return nil
	}
	if _, err := os.Stat(filepath.Join(c.Data, unusedLineFile)); err != nil && kubernetes.DataDirHasCluster(c.Data) {
		return nil
	}
	if !isUnbindableHost(ctx, host) {
		return nil
	}
	p.Table = config.Standalone(c.ID)
	p.Table.Rows[0].ClientPort = own.ClientPort
	return &config.Problem{Value: host, What: "the only server line names a host that is not this machine, so the server ignores it, as ZooKeeper does",
		Fix: "correct it if servers or backups on other machines must connect"}
}

// isUnbindableHost reports whether a host has no address, or one that this machine does not have.
func isUnbindableHost(ctx context.Context, host string) bool {
	if _, err := resolver.LookupHost(ctx, host); err != nil {
		return ctx.Err() == nil
	}
	return errno.Is(checkPortFree(ctx, net.JoinHostPort(host, "0")), syscall.EADDRNOTAVAIL)
}

// recordSkippedServerLine records for the next start whether this one has skipped the server line.
func recordSkippedServerLine(dir string, skipped bool) error {
	file := filepath.Join(dir, unusedLineFile)
	if !skipped {
		_ = os.Remove(file) // most servers have no such file
		return nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	return atomicfile.WriteFile(file, nil, 0o644)
}
