package replace

import (
	"errors"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
)

// loginLog logs each kind of failed login at most once a minute. So unauthenticated callers can neither flood the log
// nor crowd out the message that this server's own password is wrong.
type loginLog struct {
	ownRefused    zerolog.Logger
	callerRefused zerolog.Logger
	other         zerolog.Logger
}

func newLoginLog(log zerolog.Logger) *loginLog {
	limited := func() zerolog.Logger { return log.Sample(new(loglimit.Limiter)) }
	return &loginLog{ownRefused: limited(), callerRefused: limited(), other: limited()}
}

// logOwnFailure logs why this server could not log in at an address.
func (l *loginLog) logOwnFailure(address string, err error) {
	l.ownRefused.Warn().Str("address", address).Err(err).Msg("cannot log in to another server")
}

// logRefusedCaller logs why a caller was not admitted, unless it has only hung up.
func (l *loginLog) logRefusedCaller(err error) {
	const message = "refused a caller on a port for servers"
	if errors.Is(err, peerlogin.ErrRefused) {
		l.callerRefused.Warn().Err(err).Msg(message)
	} else if errors.Is(err, peerlogin.ErrLogin) {
		l.other.Warn().Err(err).Msg(message)
	}
}
