package follower

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/ospath"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/realms"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
	"github.com/zabkeeper/zabkeeper/server/internal/join"
	"github.com/zabkeeper/zabkeeper/server/internal/nodeoptions"
	"github.com/zabkeeper/zabkeeper/wire"
)

// nodeOptions returns the options of the follower's node.
func (r Request) nodeOptions(ctx context.Context, contact *join.Seed, granted *pull.Lease) (*node.Options, error) {
	c := config.Defaults()
	c.ID = replica.FirstTransientID + rand.Uint32N(100_000_000)
	t, err := r.table(ctx, c.ID, contact.Self)
	if err != nil {
		return nil, err
	}
	if err := r.completeSettings(c, t); err != nil {
		return nil, err
	}
	t.Row(c.ID).ClientPort = 0 // the others must not send clients here

	console := zerolog.ConsoleWriter{Out: r.Errors, NoColor: true, TimeFormat: time.RFC3339}
	log := zerolog.New(console).Level(zerolog.ErrorLevel).With().Timestamp().Logger()
	o := nodeoptions.FromConfig(c, t, log)
	nodeoptions.ConfigureAsNonMember(&o)
	o.Transient = true
	o.CheckHello = contact.CheckHello
	o.PeerLogin = r.Login
	o.Realms = realms.Settings{Mode: nodeoptions.KerberosNameSettings(&c.SASL).Mode} // it serves no clients, so it may follow any cluster
	if o.Auth, err = nodeoptions.AuthOptions(c); err != nil {
		return nil, err
	}
	if o.Token, err = obtainJoinToken(ctx, contact.Cluster, granted); err != nil {
		return nil, err
	}
	keys := &encryption.Keys{Config: c, Log: log, Host: t.Row(c.ID).Host}
	return &o, keys.ConfigureNodeTLS(&o, t)
}

// completeSettings adds the request's directory and keys to the default settings.
func (r Request) completeSettings(c *config.Config, t *config.Table) (err error) {
	if c.Data, err = ospath.Absolute(r.Data); err != nil {
		return err
	}
	r.TLS.ApplyTo(c, t)
	if err := r.TLS.Check(c, t); err != nil {
		return err
	}
	if problems := c.Validate(t); problems != nil {
		return problems
	}
	if r.ServerTLS != nil {
		c.ServerTLS = *r.ServerTLS
	}
	return nil
}

// table returns the node table with the cluster's members and the follower.
func (r Request) table(ctx context.Context, id uint32, contact *remote.Self) (*config.Table, error) {
	host, err := r.ownHostForCluster(ctx, contact)
	if err != nil {
		return nil, err
	}
	// A row needs ports, although nothing listens at these, and no server dials them.
	own := config.Row{ID: id, Host: host, ElectionPort: 1, LeaderPort: 2, ClientPort: 3, Weight: 1}
	place := join.Assignment{Own: own, Members: dialableMembers(ctx, contact)}
	return config.ParseTable("the members of "+contact.Address+" and this server", place.TableText())
}

// ownHostForCluster returns the address by which the cluster knows this machine, and for which the follower
// looks for a certificate.
func (r Request) ownHostForCluster(ctx context.Context, contact *remote.Self) (string, error) {
	if r.Host != "" {
		return r.Host, nil
	}
	host, err := join.OutboundIP(ctx, contact)
	if net.ParseIP(host).IsLoopback() { // the other members see another address
		host = cmp.Or(hostOnThisMachine(contact), host)
	}
	return host, err
}

// hostOnThisMachine returns the host at which the other members reach the given server, if that host is an address of
// this machine other than loopback. Otherwise it returns "".
func hostOnThisMachine(self *remote.Self) string {
	members := self.Ensemble()
	i := slices.IndexFunc(members, func(m wire.EnsembleServer) bool { return m.Number == self.Number })
	if i < 0 || len(members) == 1 {
		return ""
	}
	host := members[i].Host
	l, err := resolver.Listen(net.JoinHostPort(host, "0"))
	if err != nil {
		return ""
	}
	defer l.Close() //nolint:errcheck // it has accepted nothing
	if ip := l.Addr().(*net.TCPAddr).IP; ip.IsLoopback() || ip.IsUnspecified() {
		return ""
	}
	return host
}

// obtainJoinToken returns the user's token, or that of the lease. Without one, the follower invites itself like a server, because a
// cluster that is a copy of another one, or has been handed over, allows no ephemeral znodes. It returns nil if that fails, too.
func obtainJoinToken(ctx context.Context, cluster remote.Cluster, granted *pull.Lease) (_ *replica.Token, err error) {
	text := os.Getenv(join.TokenVariable)
	if granted != nil {
		if granted.Token != nil {
			return granted.Token, nil
		}
		if text, _, err = (join.GivenToken{}).ReadOrSelfInvite(ctx, cluster); text == "" || err != nil {
			return nil, err
		}
	}
	token, err := replica.ParseToken(text)
	return &token, err
}
