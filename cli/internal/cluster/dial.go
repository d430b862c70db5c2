package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/interrupt"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// refusalGrace is how long servers may refuse connections before a command gives up. A server
// that was started just before the command has this time to come up.
const refusalGrace = 500 * time.Millisecond

// Cluster describes how a command reaches a cluster: the servers' addresses, the login, and the TLS settings.
type Cluster struct {
	Servers []string // each HOST:PORT, or only dns-srv://NAME; see Addresses
	Chroot  string
	// Dialer opens encrypted connections to this cluster. If it is nil, client.DefaultDialer is used.
	Dialer client.Dialer
	// Patient makes Dial keep trying until its context ends, even if every server refuses connections.
	Patient bool
	// AwaitsStart makes Dial keep trying while all servers refuse connections, or have names that are not in DNS. Unlike
	// Patient, it does not wait after a failure of TLS.
	AwaitsStart bool
	// Outages, if it is set, receives a message when a session from DialOperator has lost its server and cannot
	// reconnect.
	Outages io.Writer

	name                string
	argument            string // the address that Find was given; it may be empty
	scheme, credentials string
	autodetected        bool // the user named no server, so Find chose the one on this machine
	passedOn            bool // lock, elect or watch has chosen the servers for its job
	closesOnSignal      bool // see Flags
	table               *config.Table
	standbys            []string  // see AsOperator
	warnings            io.Writer // may be nil
}

// Old returns the ZooKeeper ensemble at the given address. That ensemble is the source of a migration whose target is
// c. The result uses the TLS settings of c, but not its login.
func (c *Cluster) Old(ctx context.Context, address string) (*Cluster, error) {
	servers, chroot, err := parse(address)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(resolver.Targets(ctx, servers), func(s string) bool { _, err := c.Asker().Self(ctx, s); return err != nil }) {
		return nil, fmt.Errorf("%s is a zabkeeper cluster; name the ZooKeeper ensemble first, and then the new cluster; "+
			"to copy from zabkeeper, use 'zabkeeper export' or 'zabkeeper backup create'", address)
	}
	old := &Cluster{Servers: servers, Chroot: chroot, Dialer: c.Dialer, warnings: c.warnings, closesOnSignal: c.closesOnSignal}
	old.warnOfHostsInChroot()
	old.name = shortName(old)
	return old, nil
}

func (c *Cluster) warnOfHostsInChroot() {
	if warning := connectstring.ChrootWarning(c.Servers, c.Chroot); warning != "" && c.warnings != nil {
		_, _ = fmt.Fprintln(c.warnings, "warning:", warning)
	}
}

// String returns a short name for prompts and messages.
func (c *Cluster) String() string { return c.name }

// NamedByUser reports whether an argument, a flag or a variable has chosen the servers.
func (c *Cluster) NamedByUser() bool { return !c.autodetected }

// LogsIn reports whether Dial logs in.
func (c *Cluster) LogsIn() bool { return c.scheme != "" }

// Auth returns the login in the form of --auth, or "".
func (c *Cluster) Auth() string {
	if !c.LogsIn() {
		return ""
	}
	return c.scheme + ":" + c.credentials
}

func shortName(c *Cluster) string {
	name := c.Servers[0] + c.Chroot
	if n := len(c.Servers) - 1; n > 0 {
		name += fmt.Sprintf(" and %d more", n)
	}
	return name
}

// At returns a copy of c with other addresses and without a chroot.
func (c *Cluster) At(servers []string) *Cluster {
	other := *c
	other.Servers, other.Chroot, other.standbys = servers, "", nil
	if len(servers) > 1 { // a client takes dns-srv://NAME only alone
		other.Servers = other.Addresses()
	}
	other.name = shortName(&other)
	return &other
}

// UnreachableError tells why no server could be reached.
type UnreachableError struct {
	servers []string
	reasons map[string]string // by server
	// ownIsDown is set if the user has named no server, and this machine refuses the connection.
	ownIsDown     bool
	mayBeStarting bool
	argument      string // see Cluster
}

// MayBeStarting reports whether every server has refused the connection, or has a name that is not in DNS.
func (e *UnreachableError) MayBeStarting() bool { return e.mayBeStarting }

// Error names the servers and the reason for each.
func (e *UnreachableError) Error() string { return e.describe("reach") }

// describe returns the error's text, which begins with "cannot" and the given verb.
func (e *UnreachableError) describe(verb string) string {
	var text string
	if same := slices.Compact(slices.Sorted(maps.Values(e.reasons))); len(same) == 1 {
		text = fmt.Sprintf("cannot %s %s: %s", verb, strings.Join(e.servers, ", "), same[0])
	} else {
		text = fmt.Sprintf("cannot %s any server", verb)
		for _, s := range e.servers {
			text += fmt.Sprintf("; %s: %s", s, e.reasons[s])
		}
	}
	if e.ownIsDown {
		text += e.adviceForOwnServer()
	}
	// Such an argument is not refused, because a host may have the name of its cluster.
	if name, _, _ := strings.Cut(e.argument, "/"); name != "" && IsNamed(name) {
		text += fmt.Sprintf("; %s was taken for a host; for the cluster in clusters.toml, write -c %[1]s", name)
	}
	return text
}

func (e *UnreachableError) adviceForOwnServer() string {
	if strings.HasPrefix(e.servers[0], "localhost:") {
		return "; start a server with 'zabkeeper serve', or name one with --server"
	}
	return "; that is this machine's server: start it, or name another one with --server"
}

// FrameVariable names the environment variable that raises the size limit of a command's requests. It is for servers
// that accept larger requests than usual.
const FrameVariable = "ZABKEEPER_FRAME_BYTES_MAX"

// Dial starts a session and logs in. It gives up when ctx ends, or earlier if every server refuses
// connections; the error is then an UnreachableError. It fills in the servers, chroot, login and dialer of o.
func (c *Cluster) Dial(ctx context.Context, o client.Options) (*client.Client, error) {
	o.Servers, o.Chroot = c.Servers, c.Chroot
	o.Dialer = c.withStandbys(c.sessionDialer(o))
	// The client need not log: Find has already warned about the address, and OnState sees all other events.
	if o.Logger == nil && c.warnings != nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.FrameBytesMax == 0 {
		o.FrameBytesMax, _ = strconv.Atoi(os.Getenv(FrameVariable)) // 0 means the default
	}
	if c.scheme == "sasl" {
		user, password, _ := strings.Cut(c.credentials, ":")
		o.SASL = &client.SASL{User: user, Password: password}
	}
	dialing, giveUp := context.WithCancel(ctx)
	defer giveUp()
	attempts := &connectAttempts{cluster: c, began: time.Now(), servers: c.Servers, last: map[string]error{}, giveUp: giveUp}
	onState := o.OnState
	o.OnState = func(s client.StateChange) {
		attempts.record(dialing, s)
		if onState != nil {
			onState(s)
		}
	}
	zk, err := dialWhenListed(dialing, o)
	switch {
	case errors.Is(err, client.ErrAuthFailed):
		user, _, _ := strings.Cut(c.credentials, ":")
		return nil, console.Exit(console.StatusFailed, fmt.Errorf("the servers refused the login of %q; check user and password", user))
	case err != nil && dialing.Err() != nil && !errors.Is(ctx.Err(), context.Canceled):
		return nil, attempts.failure(context.WithoutCancel(ctx))
	case err != nil:
		return nil, err
	}
	if c.closesOnSignal {
		closeOnSignal(zk)
	}
	if c.scheme != "" && o.SASL == nil {
		if err := zk.AddAuth(ctx, c.scheme, []byte(c.credentials)); err != nil {
			_ = zk.Close(ctx) // the login's error is more useful
			if c.scheme != "digest" {
				err = fmt.Errorf("%w; the servers may not know the scheme %s; for a password, write digest:USER:PASSWORD or sasl:USER:PASSWORD",
					err, c.scheme)
			}
			return nil, console.Exit(console.StatusFailed, fmt.Errorf("log in with --auth: %w", err))
		}
	}
	return zk, nil
}

// recordsPause is the time between two look-ups of SRV records that are missing.
const recordsPause = 250 * time.Millisecond

// dialWhenListed is client.Dial, but takes a failed look-up of SRV records for a failed attempt, like that of a host's name.
func dialWhenListed(ctx context.Context, o client.Options) (*client.Client, error) {
	for {
		zk, err := client.Dial(ctx, o)
		missing, isMissing := errors.AsType[*resolver.ServiceError](err)
		if !isMissing || ctx.Err() != nil {
			return zk, err
		}
		o.OnState(client.StateChange{State: client.StateConnecting, Server: o.Servers[0], Err: missing})
		if !wait.For(recordsPause, ctx.Done()) {
			return nil, ctx.Err()
		}
	}
}

func isService(server string) bool {
	_, is := resolver.ServiceName(server)
	return is
}

// closeOnSignal makes TERM and HUP close the session before they end the process. Its ephemeral znodes would otherwise
// stay until it expires, and 'zabkeeper status' would report that expiry.
func closeOnSignal(zk *client.Client) {
	remove := interrupt.BeforeExit(func() { remote.Close(zk) })
	go func() {
		<-zk.Done()
		remove()
	}()
}

// connectAttempts records why the first connection has not been made yet, and gives up if it is hopeless.
type connectAttempts struct {
	cluster *Cluster
	began   time.Time
	giveUp  func()

	mu      sync.Mutex
	servers []string         // those that the client tries
	last    map[string]error // by server
}

func (a *connectAttempts) record(ctx context.Context, s client.StateChange) {
	if s.State != client.StateConnecting || s.Err == nil {
		return
	}
	err := s.Err
	if errors.Is(err, client.ErrNotServing) && !a.cluster.Patient {
		if a.cluster.ignoresWords(ctx, s.Server) || a.cluster.lacksTLS(ctx, s.Server) {
			err = errOtherPort
		} else {
			err = cmp.Or(a.cluster.omission(ctx, s.Server), err)
		}
	}
	servers := a.cluster.Servers
	if !isService(s.Server) {
		servers = resolver.Targets(ctx, servers)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.servers, a.last[s.Server] = servers, err
	if a.cluster.Patient || time.Since(a.began) < refusalGrace || a.cluster.AwaitsStart && mayBeStarting(servers, a.last) {
		return
	}
	for _, server := range servers {
		if !isHopeless(a.last[server]) {
			return
		}
	}
	a.giveUp() // this has no effect after the first connection
}

// errOtherPort means that a port is not a client port. A closed connection does not prove that, because a client port
// also closes connections if its server has no leader or too many clients. Only a four-letter word can tell these cases
// apart.
var errOtherPort = errors.New("this port serves no clients, or needs --tls")

// wordTimeout is how long a nearby client port may take to answer a four-letter word.
const wordTimeout = time.Second

// ignoresWords reports whether a port accepts a connection, but does not answer a four-letter word in time.
func (c *Cluster) ignoresWords(ctx context.Context, server string) bool {
	// A server that does not allow the word still replies.
	_, err := remote.Asker{Dial: c.Dialer, Timeout: wordTimeout}.Word(ctx, server, "ruok")
	return remote.Mute(err) && ctx.Err() == nil
}

// lacksTLS reports whether a server on another machine says that this machine's clients need TLS, and c has none.
func (c *Cluster) lacksTLS(ctx context.Context, server string) bool {
	if c.Dialer != nil || resolver.IsHere(ctx, server) {
		return false
	}
	self, err := remote.Asker{Timeout: wordTimeout}.Self(ctx, server)
	return err == nil && self.Clients.TLS
}

// errOmits means that a server refuses all clients until an operator corrects its settings.
var errOmits = errors.New("the server serves no clients")

// omission returns errOmits with the server's explanation, or nil if the server reports no omission.
func (c *Cluster) omission(ctx context.Context, server string) error {
	if self, err := (remote.Asker{Dial: c.Dialer, Timeout: wordTimeout}).Self(ctx, server); err == nil && self.Omits {
		return fmt.Errorf("%w: %s", errOmits, wording.PrintableLine(self.Why))
	}
	return nil
}

func (a *connectAttempts) failure(ctx context.Context) *UnreachableError {
	c := a.cluster
	a.mu.Lock()
	servers, last := a.servers, maps.Clone(a.last)
	a.mu.Unlock()
	reasons := map[string]string{}
	for _, server := range servers {
		switch err := last[server]; {
		case err == nil:
			reasons[server] = "no answer"
		case errors.Is(err, client.ErrNotServing), errors.Is(err, errOtherPort):
			reasons[server] = c.Reason(ctx, server, err)
		default:
			reasons[server] = strings.TrimPrefix(Reason(err), server+": ") // the error's text names the server anyway
		}
	}
	return c.unreachable(servers, reasons, last)
}

// unreachable builds the error for servers that could not be reached. Both maps are keyed by the server's address.
func (c *Cluster) unreachable(servers []string, reasons map[string]string, causes map[string]error) *UnreachableError {
	refused := len(servers) > 0 && errno.Is(causes[servers[len(servers)-1]], syscall.ECONNREFUSED)
	return &UnreachableError{
		servers:       servers,
		reasons:       reasons,
		ownIsDown:     c.autodetected && refused,
		mayBeStarting: mayBeStarting(servers, causes),
		argument:      c.argument,
	}
}

// mayBeStarting reports whether the error of every server that could serve clients is one that a starting server causes.
func mayBeStarting(servers []string, causes map[string]error) bool {
	servers = slices.DeleteFunc(slices.Clone(servers), func(server string) bool { return errors.Is(causes[server], errOmits) })
	return len(servers) > 0 && !slices.ContainsFunc(servers, func(server string) bool { return !remote.MayBeStarting(causes[server]) })
}

// isHopeless reports whether no server listens for clients at an address, or TLS with it is impossible.
func isHopeless(err error) bool {
	var untrusted *tls.CertificateVerificationError
	if errors.As(err, &untrusted) || isTLSAlert(err) {
		return true
	}
	return errors.Is(err, errOtherPort) || errors.Is(err, errOmits) || remote.MayBeStarting(err)
}

// isTLSAlert reports whether the other end has refused the handshake.
func isTLSAlert(err error) bool {
	op, isOp := errors.AsType[*net.OpError](err)
	return isOp && op.Op == "remote error"
}

// Reason returns in a few words why a connection could not be made.
func Reason(err error) string { return remote.Reason(err) }

// Reason is like the package's function of the same name, but is meant for a server that has hung up or stayed silent.
// A port that accepts only TLS does one or the other with a plaintext connection, so this method first checks for such
// a port.
func (c *Cluster) Reason(ctx context.Context, server string, err error) string {
	ctx, cancel := context.WithTimeout(ctx, remote.AskTime)
	defer cancel()
	if c.Asker().AcceptsOnlyTLS(ctx, server) || c.lacksTLS(ctx, server) {
		return "the port accepts only TLS; add --ca and --cert, or set $ZABKEEPER_CA and $ZABKEEPER_CERT"
	}
	if errors.Is(err, client.ErrNotServing) {
		err = cmp.Or(c.omission(ctx, server), err)
	}
	return Reason(err)
}
