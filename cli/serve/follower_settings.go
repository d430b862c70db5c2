package serve

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/certificates"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

func newHelperNumber() uint32 { return replica.HelperNumbers + rand.Uint32N(100_000_000) }

// besideMember reports whether one of the servers has an address of this machine. Its ports are not free, even while it is down.
func besideMember(servers []wire.EnsembleServer) bool {
	return slices.ContainsFunc(servers, func(s wire.EnsembleServer) bool {
		_, err := bindable(s.Host, 0, false)
		return err == nil
	})
}

// UseKeysOf makes a Follower encrypt like the server with these settings, one of which is empty. If the cluster's addresses accept only
// TLS, and the user has not asked for it, all client connections of this process also use that server's keys.
func (f *Flags) UseKeysOf(zooCfg, toml string, env *cluster.Environment, to *cluster.Cluster) (err error) {
	var c *config.Config
	if zooCfg != "" {
		c, _, _, err = config.LoadZooCfg(zooCfg, cluster.ThisHost()...)
	} else {
		c, err = config.Load(toml)
	}
	if err != nil {
		return err
	}
	f.serverTLS = &c.ServerTLS
	_, port, _ := net.SplitHostPort(c.TLS.Address)
	secure := slices.ContainsFunc(to.Servers, func(s string) bool { return strings.HasSuffix(s, ":"+port) })
	if env.Cluster.Encrypted() || !secure && !c.TLS.Required {
		return nil
	}
	k, err := (&encryption{c: c, log: zerolog.Nop()}).keeper(&c.TLS.Certificates, func(*certificates.Options) {})
	if err != nil {
		return fmt.Errorf("TLS for clients: %w", err)
	}
	client.DefaultDialer = k.Dial
	return nil
}
