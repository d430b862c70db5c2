package encryption

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node"
)

// CheckPeersAgreeOnTLS returns an error if this server uses TLS between servers and another server does not, or the
// other way round. A failed connection alone does not show that cause to either side.
func CheckPeersAgreeOnTLS(ctx context.Context, o *node.Options) error {
	for _, m := range o.Members {
		if m.ID == o.ID || m.LeaderAddress == "" || acceptsSameTLSMode(ctx, o, m.LeaderAddress) {
			continue
		}
		encrypts, err := remote.PortSpeaksTLS(ctx, m.LeaderAddress)
		switch {
		case err != nil: // it does not answer
			continue
		case encrypts && o.DialPeer == nil:
			return fmt.Errorf("server %d encrypts its connections, and this one does not: "+
				"add --tls with the directory of its certificates or the file with the secret, "+
				"or server_tls to the settings; if the members use a zoo.cfg, add --zoocfg with such a file", m.ID)
		case !encrypts && o.DialPeer != nil:
			return fmt.Errorf("this server encrypts its connections, and server %d does not: use the same on all, with --tls or server_tls; "+
				"--tls encrypts the ports for servers only if there is a node table", m.ID)
		}
	}
	return nil
}

// acceptsSameTLSMode reports whether a port accepts this server's kind of connection, plain or TLS. Call
// remote.PortSpeaksTLS only if it has returned false, because the other server logs that handshake as a TLS failure.
func acceptsSameTLSMode(ctx context.Context, o *node.Options, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, remote.AskTime)
	defer cancel()
	if o.DialPeer != nil {
		conn, err := o.DialPeer(ctx, "tcp", address)
		return err == nil && conn.Close() == nil
	}
	conn, err := resolver.Dial(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close() //nolint:errcheck // nothing is left to send
	// Send an invalid TLS header. A TLS port then hangs up, whereas a plain port waits for the rest of a frame header.
	_ = conn.SetDeadline(time.Now().Add(hangUpTimeout))
	if _, err = conn.Write(make([]byte, tlsHeaderBytes)); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return errors.Is(err, os.ErrDeadlineExceeded)
}

const (
	tlsHeaderBytes = 5
	hangUpTimeout  = time.Second
)

// WarnIfTLSMismatchBlocksJoin logs a warning if a joining server finds no leader because only one side uses TLS. Members
// need no such check, because they dial each other, and one of the two sides notices the mismatch.
func WarnIfTLSMismatchBlocksJoin(o *node.Options, n *node.Node, log zerolog.Logger) {
	if !wait.For(remote.ElectionTimeout, n.Done()) || n.AdmittedByLeader() {
		return
	}
	if err := CheckPeersAgreeOnTLS(context.Background(), o); err != nil {
		log.Warn().Err(err).Msg("cannot connect to the other servers")
	}
}
