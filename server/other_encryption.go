package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/server/remote"
)

// checkSameEncryption returns an error if one of this server and another one encrypts its connections and the other does
// not. Neither of them can tell that from a connection that fails.
func checkSameEncryption(ctx context.Context, o *node.Options) error {
	for _, m := range o.Members {
		if m.ID == o.ID || m.LeaderAddress == "" || encryptsAlike(ctx, o, m.LeaderAddress) {
			continue
		}
		encrypts, err := speaksTLS(ctx, m.LeaderAddress)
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

// encryptsAlike reports whether a port accepts this server's kind of connection. It comes before
// speaksTLS, whose handshake the other server logs as a failure of encryption.
func encryptsAlike(ctx context.Context, o *node.Options, address string) bool {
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
	// A port with TLS hangs up after a wrong header. One without it waits for the rest of a frame's.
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

// speaksTLS reports whether a port answers a TLS handshake. It returns an error if the port is closed or silent.
func speaksTLS(ctx context.Context, address string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, remote.AskTime)
	defer cancel()
	nc, err := resolver.Dial(ctx, "tcp", address)
	if err != nil {
		return false, err
	}
	defer nc.Close() //nolint:errcheck // nothing is left to send
	return remote.SpeaksTLS(ctx, nc)
}

// electionTimeout is how long an election may take, and how long a server may look for the others before it compares their
// encryption with its own.
const electionTimeout = 5 * time.Second

// warnOfEncryptionMismatch logs why a server that joins finds no leader. Members need no such warning: their connections come
// from both sides, and one of the two notices.
func warnOfEncryptionMismatch(o *node.Options, n *node.Node, log zerolog.Logger) {
	if !wait.For(electionTimeout, n.Done()) || n.Admitted() {
		return
	}
	if err := checkSameEncryption(context.Background(), o); err != nil {
		log.Warn().Err(err).Msg("cannot connect to the other servers")
	}
}
