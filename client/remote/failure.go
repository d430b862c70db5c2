package remote

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
)

var (
	errOnlyTLS = errors.New("the port accepts only TLS, and it was asked without")
	errHungUp  = errors.New("it closes the connection without an answer, as a server at its limit of connections does")
)

// srvr sends the word 'srvr', the only four-letter word that every server answers. A TLS port waits for a fifth byte,
// so it looks the same as a frozen server. Therefore, if there is no reply halfway through the timeout, this method
// checks whether the port requires TLS.
func (a Asker) srvr(ctx context.Context, address string) (string, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	checked := make(chan struct{})
	check := time.AfterFunc(a.Timeout/2, func() {
		defer close(checked)
		if a.AcceptsOnlyTLS(ctx, address) {
			cancel(errOnlyTLS)
		}
	})
	defer func() {
		cancel(nil)
		if !check.Stop() {
			<-checked // so that nothing dials after this call has returned
		}
	}()
	reply, err := a.Word(ctx, address, "srvr")
	switch {
	case err != nil && errors.Is(context.Cause(ctx), errOnlyTLS):
		return "", errOnlyTLS
	case err == nil && reply == "":
		return "", errHungUp
	}
	return reply, err
}

// AcceptsOnlyTLS reports whether a port hangs up after five plain bytes, but answers a TLS handshake. It sends the
// plain bytes first, because a frozen server without TLS would later log a handshake as a client's malformed request.
func (a Asker) AcceptsOnlyTLS(ctx context.Context, address string) bool {
	nc, err := a.dialer()(ctx, "tcp", address)
	if err != nil {
		return false
	}
	if socket.TLSState(nc) != nil {
		_ = nc.Close() // nothing was written
		return false
	}
	reply, err := client.Ask(ctx, func(context.Context, string, string) (net.Conn, error) { return nc, nil }, address, "ruok\n")
	if reply != "" || (err != nil && !hungUp(err)) {
		return false
	}
	nc, err = a.dialer()(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer nc.Close() //nolint:errcheck // nothing is left to send
	speaks, _ := SpeaksTLS(ctx, nc)
	return speaks
}

// PortSpeaksTLS reports whether a port answers a TLS handshake. It returns an error if the port is closed or silent.
func PortSpeaksTLS(ctx context.Context, address string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, AskTime)
	defer cancel()
	nc, err := resolver.Dial(ctx, "tcp", address)
	if err != nil {
		return false, err
	}
	defer nc.Close() //nolint:errcheck // nothing is left to send
	return SpeaksTLS(ctx, nc)
}

// SpeaksTLS reports whether the other end of a connection answers a TLS handshake. It returns an error if the other end does
// not react at all, because then that is unknown.
func SpeaksTLS(ctx context.Context, nc net.Conn) (bool, error) {
	err := socket.ClientTLS(nc, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) //nolint:gosec // nothing is sent
	if err == nil || isAlert(err) {
		return true, nil
	}
	return false, ctx.Err()
}

// isAlert reports whether the other end has refused the handshake with a TLS alert.
func isAlert(err error) bool {
	op, isOp := errors.AsType[*net.OpError](err)
	return isOp && op.Op == "remote error"
}

func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errno.Is(err, syscall.ECONNRESET) || errno.Is(err, syscall.EPIPE)
}

// refusesTLS reports whether one end has refused the other's certificate or encryption.
func refusesTLS(err error) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	return untrusted || notTLS || isAlert(err)
}

// failureOf returns what an error proves about a server, without guessing any further.
func failureOf(err error) diagnosis.Finding {
	_, noAddress := errors.AsType[*net.DNSError](err)
	switch {
	case errors.Is(err, errOnlyTLS), refusesTLS(err):
		return diagnosis.Find(diagnosis.TLSFailed, Reason(err))
	case errno.Is(err, syscall.ECONNREFUSED):
		return diagnosis.Find(diagnosis.ServerDown, Reason(err))
	case timedOut(err) && !noAddress:
		silent := diagnosis.Find(diagnosis.NoAnswer, "does not answer")
		if Mute(err) {
			silent.Next = "The port accepts connections. Check that it is the server's client_port, and that the process is not frozen."
		}
		return silent
	case hungUp(err) && errors.As(err, new(*certificates.HandshakeError)):
		return diagnosis.Find(diagnosis.NoAnswer, "it closes the connection during the TLS handshake, as a port without TLS does, "+
			"and a server at its limit of connections")
	case hungUp(err):
		return diagnosis.Find(diagnosis.NoAnswer, errHungUp.Error())
	}
	return diagnosis.Find(diagnosis.NoAnswer, Reason(err))
}

func failedToConnect(err error) bool {
	_, noAddress := errors.AsType[*net.DNSError](err)
	op, isOp := errors.AsType[*net.OpError](err)
	return noAddress || isOp && op.Op == "dial"
}

func timedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// Reason returns in a few words why a connection could not be made.
func Reason(err error) string {
	var dns *net.DNSError
	var code syscall.Errno
	switch {
	case errors.Is(err, client.ErrNotServing):
		return "the server has no leader, or too many clients; see 'zabkeeper status'"
	case errors.As(err, &dns) && dns.IsNotFound && errors.As(err, new(*resolver.ServiceError)):
		return "no SRV records"
	case dns != nil && dns.IsNotFound:
		return "no such host"
	case dns != nil:
		return "the name service does not answer"
	case timedOut(err):
		return "no answer"
	case strings.Contains(err.Error(), "tls: certificate required"):
		return "the server requires a certificate; name yours with --cert"
	case errno.Is(err, syscall.ECONNREFUSED): // in the same words on every system
		return syscall.ECONNREFUSED.Error()
	case errors.As(err, &code):
		return code.Error()
	}
	return err.Error()
}
