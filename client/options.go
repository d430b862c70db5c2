package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
	"github.com/zabkeeper/zabkeeper/wire"
)

// DefaultPort is the port of a server address that does not name one.
const DefaultPort = "2181"

// DefaultSessionTimeout is requested when Options.SessionTimeout is 0.
const DefaultSessionTimeout = 10 * time.Second

// Options says where and how to connect. Only Servers is required.
type Options struct {
	// Servers are host:port addresses, tried in random order. An element may also be a
	// connect string as in ZooKeeper: "host:port,host:port/chroot". If a name has several
	// addresses, each attempt to connect begins with the next one. With
	// "dns-srv://name", the servers are the targets of that name's SRV records, which the
	// client looks up again whenever it has lost its connection.
	Servers []string
	// Chroot is prepended to every path. ParseConnectString extracts it.
	Chroot string
	// SASL logs a user in on every connection before anything else is sent. Nil means no login. If a server refuses the
	// login, the client ends with ErrAuthFailed.
	SASL *SASL
	// Digest logs a user in with the scheme "digest" on every connection. Nil means no login. The client sends the
	// password in plain text, so use it with TLS. Servers accept any password: a wrong password only yields a different
	// identity, whose requests get ErrNoAuth.
	Digest *Digest
	// TLS encrypts the connections that Dialer opens. Nil means no encryption. Unless the tls.Config sets ServerName,
	// each server's certificate must be valid for the host in Servers.
	TLS *tls.Config
	// DefaultACL is the ACL of the znodes that are created without one, including those of package recipes. Nil means
	// OpenACL. CreatorACL admits only those who log in as this client does.
	DefaultACL []ACL
	// ReadOnly also accepts servers that have no leader but are configured to
	// serve reads; they may lag behind. A session that has been on a server with a
	// leader never moves to a read-only one. A session that begins on a read-only
	// server moves as soon as the client finds a server with a leader.
	ReadOnly bool
	// Operator is set by commands that manage the cluster. It implies ReadOnly. Servers accept such a client, so that
	// it can log in, even while they refuse all other clients because their tree is being replaced.
	Operator bool
	// SessionTimeout is how long the session outlives a lost connection. The
	// server may grant a different value: see Client.SessionTimeout.
	SessionTimeout time.Duration
	// RenewSession makes the client continue with a new session after an expiry. The
	// ephemeral znodes of the old session are gone, and its one-shot watches end with
	// ErrSessionExpired. Every Watch continues after EventResync, credentials are sent
	// again, and calls go to the new session unless PinSession ties them to the old one.
	RenewSession bool
	// RetryReads repeats a read or a Sync on the next connection if the connection was lost before the reply arrived.
	// The read then fails with ErrConnectionLoss only if that happens five times. Writes are never repeated.
	RetryReads bool
	// AnswerTimeout limits how long each request waits for a connection and for its reply. 0 means no limit. The limit
	// also applies to each request of a call that sends many, such as DeleteAll. When it runs out, the call fails with
	// context.DeadlineExceeded.
	//
	// The time starts again whenever the reply to an earlier request arrives, and with each 64 KiB of a long reply.
	// RetryReads makes more than five attempts if they fit into this time.
	AnswerTimeout time.Duration
	// StepwiseParents makes CreateOptions.Parents work with ZooKeeper, except in a Multi. With ZooKeeper, the client
	// then creates the missing parents as EnsurePath does: they get DefaultACL instead of the znode's ACL, and stay if
	// a later step fails. It changes nothing with zabkeeper.
	StepwiseParents bool
	// Logger receives the client's warnings, which are about outages, expiries and refused logins. If it is nil, the warnings
	// go to slog's default logger, unless OnState is set. A warning about a mistake in the options, or about a recipe that
	// waits for its name, goes to the default logger even if OnState is set.
	Logger *slog.Logger
	// Dialer opens connections. Nil means DefaultDialer. A Dialer gets the addresses of Servers as they are. To fail
	// over between the addresses of one name, it must pass its context on to DefaultDialer.
	Dialer Dialer
	// OnState is called for every change of the session's state, one call at a
	// time. It must return quickly and must not call the client.
	OnState func(StateChange)
	// OnRequest is called after each request that a method of the client or a recipe has made, for traces and metrics.
	// It gets the caller's context, and runs in the caller's goroutine, so calls can be concurrent. It must return quickly
	// and must not call the client. It does not see what the client sends by itself, such as pings, or the logins and
	// watches of a new connection. Nor does it see a call with an invalid path, or one that ends with ErrUnsupported.
	OnRequest func(context.Context, RequestInfo)
	// FrameBytesMax limits the size of requests. It should match jute.maxbuffer on the servers. 0 means ZooKeeper's
	// default, 1 MiB less one byte.
	FrameBytesMax int
	// ReplyBytesMax limits the size of replies. 0 means 64 MiB. A server with ExtReplyLimit answers ErrReplyTooLarge
	// instead of a longer reply; with any other server, a longer reply breaks the connection. Setting a limit costs
	// every new connection one round trip.
	ReplyBytesMax int
	// WatchEventsMax is how many undelivered events a Watch buffers. 0 means 1024.
	WatchEventsMax int
}

// Digest is a login with the scheme "digest".
type Digest struct {
	User     string
	Password string
}

// Dialer opens a connection.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// ParseConnectString splits "host:port,host:port/chroot". The port defaults to
// DefaultPort. IPv6 addresses need brackets. For "dns-srv://name/chroot", the
// only server is "dns-srv://name", which Dial looks up.
func ParseConnectString(s string) (servers []string, chroot string, err error) {
	hosts, chroot := connectstring.Split(s)
	if name, ok := resolver.ServiceName(hosts); ok {
		if name == "" || strings.ContainsAny(name, ",: ") {
			return nil, "", fmt.Errorf("%w: %q needs one name, without a port; want dns-srv://name[/chroot]", ErrOptions, hosts)
		}
		chroot, err = cleanChroot(chroot)
		return []string{hosts}, chroot, err
	}
	for h := range strings.SplitSeq(hosts, ",") {
		if h = strings.TrimSpace(h); h == "" {
			continue
		}
		host, port, err := net.SplitHostPort(h)
		if err != nil { // perhaps only the port is missing; an invalid address fails again
			host, port, err = net.SplitHostPort(h + ":" + DefaultPort)
		}
		if n, e := strconv.ParseUint(port, 10, 16); err != nil || e != nil || n == 0 {
			return nil, "", fmt.Errorf("%w: %q is not host:port", ErrOptions, h)
		}
		servers = append(servers, net.JoinHostPort(host, port))
	}
	if len(servers) == 0 {
		return nil, "", fmt.Errorf("%w: no server in %q; want host:port[,host:port...][/chroot]", ErrOptions, s)
	}
	chroot, err = cleanChroot(chroot)
	return servers, chroot, err
}

func cleanChroot(chroot string) (string, error) {
	if chroot == "" || chroot == "/" {
		return "", nil
	}
	if wire.CheckPath(chroot) != wire.OK {
		return "", fmt.Errorf("%w: chroot %q is not a valid znode path", ErrOptions, chroot)
	}
	return chroot, nil
}

// splitServers replaces the connect strings among o.Servers by their addresses and chroot.
func (o *Options) splitServers() error {
	var all []string
	for _, s := range o.Servers {
		hosts, _, hasChroot := strings.Cut(s, "/") // the slashes of dns-srv:// count too, so that it is parsed
		_, port, err := net.SplitHostPort(hosts)
		isList := strings.Contains(hosts, ",")
		isAddress := err == nil && !hasChroot && !strings.Contains(s, " ")
		isForDialer := o.Dialer != nil && port == "" && !isService(s) // such as the path of a Unix socket
		if !isList && (isAddress || isForDialer) {
			all = append(all, s)
			continue
		}
		servers, chroot, err := ParseConnectString(s)
		if err != nil {
			return err
		}
		if chroot != "" && o.Chroot != "" && chroot != o.Chroot {
			return fmt.Errorf("%w: two chroots, %s and %s", ErrOptions, o.Chroot, chroot)
		}
		all, o.Chroot = append(all, servers...), cmp.Or(chroot, o.Chroot)
	}
	if len(all) > 1 && slices.ContainsFunc(all, isService) {
		return fmt.Errorf("%w: dns-srv:// cannot be combined with other servers", ErrOptions)
	}
	o.Servers = all
	return nil
}

// withDefaults validates the options, and returns a copy with the defaults filled in.
func (o Options) withDefaults() (Options, error) {
	var err error
	if len(o.Servers) == 0 {
		return o, fmt.Errorf("%w: no servers", ErrOptions)
	}
	if o.Chroot, err = cleanChroot(o.Chroot); err != nil {
		return o, err
	}
	if err = o.splitServers(); err != nil {
		return o, err
	}
	if o.SASL != nil && o.SASL.User == "" {
		return o, fmt.Errorf("%w: SASL has no user name", ErrOptions)
	}
	if o.Digest != nil && (o.Digest.User == "" || strings.Contains(o.Digest.User, ":")) {
		return o, fmt.Errorf("%w: Digest needs a user name without a colon", ErrOptions)
	}
	if o.DefaultACL != nil && len(o.DefaultACL) == 0 {
		return o, fmt.Errorf("%w: DefaultACL is empty; use nil for the open ACL", ErrOptions)
	}
	o.DefaultACL = slices.Clone(o.DefaultACL)
	if o.SessionTimeout < 0 || o.SessionTimeout.Milliseconds() > 1<<31-1 {
		return o, fmt.Errorf("%w: session timeout %v is out of range", ErrOptions, o.SessionTimeout)
	}
	o.SessionTimeout = cmp.Or(o.SessionTimeout, DefaultSessionTimeout)
	o.FrameBytesMax = cmp.Or(max(o.FrameBytesMax, 0), wire.FrameBytesMax)
	o.ReplyBytesMax = cmp.Or(max(o.ReplyBytesMax, 0), replyBytesMax)
	if o.Dialer == nil {
		o.Dialer = DefaultDialer
	}
	if o.TLS != nil {
		o.Dialer = withTLS(o.Dialer, o.TLS.Clone())
	}
	if o.OnState == nil {
		o.OnState = func(StateChange) {}
	}
	if o.ReplyBytesMax < wire.ReplyLimitMin || o.ReplyBytesMax > math.MaxInt32 {
		return o, fmt.Errorf("%w: ReplyBytesMax is %d, must be %d to %d",
			ErrOptions, o.ReplyBytesMax, wire.ReplyLimitMin, math.MaxInt32)
	}
	if o.WatchEventsMax <= 0 {
		o.WatchEventsMax = 1024
	}
	return o, nil
}
