package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

// A health check presents the files of this machine's server. After a bad renewal, that server keeps its earlier certificate
// in memory, and serves. The check must not report its own failure as the server's, because a watchdog would restart the server,
// which could not rejoin.

// borrowedFiles describes the server's files with which a health check connects.
type borrowedFiles struct {
	file     string // "" if it has borrowed none
	unusable error  // why they cannot be loaded
}

// dialUnverified connects without files. The other end is on this machine, and a health check sends it no secrets.
func dialUnverified(ctx context.Context, network, address string) (net.Conn, error) {
	nc, err := resolver.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	encrypted := socket.ClientTLS(nc, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // see above
	if err := encrypted.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, nc.Close())
	}
	return encrypted, nil
}

// FindForHealthCheck is FindLocal, but copes with a server whose certificate files are unusable. It then returns a warning. If
// the cluster is nil, the server has answered a TLS handshake, and nothing more can be asked.
func (f *Flags) FindForHealthCheck(ctx context.Context, args []string) (_ *Cluster, chosen bool, warning string, _ error) {
	borrowed := new(borrowedFiles)
	f.borrowed = borrowed
	defer func() { f.borrowed = nil }()
	c, chosen, err := f.FindLocal(ctx, args)
	if err != nil {
		return nil, chosen, "", err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if c.autodetected && c.Dialer == nil {
		*borrowed = c.encryptDespiteMistake(ctx, InstalledSettings)
	}
	if borrowed.file == "" {
		return c, chosen, "", nil
	}
	refusal := c.refusalOfCertificate(ctx)
	if _, isServers := errors.AsType[*tls.CertificateVerificationError](refusal); isServers {
		// The client port takes a renewal that the ports between servers reject. The clients may trust it, and have their sessions.
		warning = wording.PrintableLine("clients may refuse this server's certificate: " + Reason(refusal) +
			"; correct that before the server restarts, see 'zabkeeper config check'")
		c.Dialer = dialUnverified
		refusal = c.refusalOfCertificate(ctx)
	} else if cause := cmp.Or(borrowed.unusable, refusal); cause != nil {
		first, _, _ := strings.Cut(Reason(cause), "\n") // settings may have several mistakes
		warning = wording.PrintableLine(fmt.Sprintf("this command cannot use the server's %s: %s; "+
			"correct that before the server restarts, see 'zabkeeper config check'", borrowed.file, first))
	}
	if refusal == nil {
		return c, chosen, warning, nil
	}
	c.Dialer = nil
	if c.Asker().AcceptsOnlyTLS(ctx, c.Servers[0]) {
		return nil, chosen, warning, nil
	}
	return c, chosen, warning, nil
}

// encryptDespiteMistake makes c connect without files if the port needs TLS, but the settings cannot say so, as when a certificate
// that they name is missing.
func (c *Cluster) encryptDespiteMistake(ctx context.Context, settings string) borrowedFiles {
	if _, err := textfile.Read(settings); err != nil { // this user knows nothing about the server
		return borrowedFiles{}
	}
	_, err := resolveOwnServer(settings)
	if err == nil || errors.Is(err, fs.ErrPermission) || !c.Asker().AcceptsOnlyTLS(ctx, c.Servers[0]) {
		return borrowedFiles{}
	}
	c.Dialer = dialUnverified
	return borrowedFiles{file: settings, unusable: err}
}

// refusalOfCertificate returns an error only if the first server speaks TLS, and one end refuses the other's certificate.
func (c *Cluster) refusalOfCertificate(ctx context.Context) error {
	_, err := c.Asker().Word(ctx, c.Servers[0], "srvr")
	if err == nil || remote.Mute(err) {
		return nil
	}
	if speaks, _ := remote.PortSpeaksTLS(ctx, c.Servers[0]); !speaks {
		return nil
	}
	return err
}
