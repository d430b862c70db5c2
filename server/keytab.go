package server

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/sasl/kerberos"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/auth"
)

// keytabEvery is how often the keytab is read again. A login cannot do that, because it holds a lock that the event loop takes.
const keytabEvery = time.Second

// reloadKeytab uses the new keys of a changed keytab, until done is closed.
func reloadKeytab(o auth.Options, done <-chan struct{}, log zerolog.Logger) {
	for _, m := range o.Mechanisms {
		keys, ok := m.(*kerberos.Mechanism)
		if !ok {
			continue
		}
		for failure := ""; wait.For(keytabEvery, done); {
			changed, err := keys.Reload()
			if err != nil && err.Error() != failure {
				log.Error().Err(err).Msg("cannot use the changed keytab; the old keys stay in use")
			} else if changed {
				log.Info().Msg("using the new keytab")
			}
			failure = ""
			if err != nil {
				failure = err.Error()
			}
		}
	}
}
