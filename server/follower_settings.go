package server

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/certificates"
	"github.com/zabkeeper/zabkeeper/internal/names"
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

// UseKeysOf makes a Follower encrypt like the server with these settings, one of which is empty. If the servers accept only
// TLS, and connections are not encrypted yet, all client connections of this process also use that server's keys.
func (f *Flags) UseKeysOf(zooCfg, toml string, servers []string, encrypted bool) (err error) {
	var c *config.Config
	if zooCfg != "" {
		c, _, _, err = config.LoadZooCfg(zooCfg, names.ThisHost()...)
	} else {
		c, err = config.Load(toml)
	}
	if err != nil {
		return err
	}
	f.ServerTLS = &c.ServerTLS
	_, port, _ := net.SplitHostPort(c.TLS.Address)
	secure := slices.ContainsFunc(servers, func(s string) bool { return strings.HasSuffix(s, ":"+port) })
	if encrypted || !secure && !c.TLS.Required {
		return nil
	}
	k, err := (&encryption{c: c, log: zerolog.Nop()}).keeper(&c.TLS.Certificates, func(*certificates.Options) {})
	if err != nil {
		return fmt.Errorf("TLS for clients: %w", err)
	}
	client.DefaultDialer = k.Dial
	return nil
}
