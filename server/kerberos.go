package server

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/authtolocal"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/kerberos"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/auth"
)

// checkAuthToLocal returns an error if the rules that map principals to names are invalid, because the server would
// ignore such rules.
func checkAuthToLocal(s *config.SASL) error {
	if _, err := authtolocal.Parse(s.AuthToLocal); err != nil {
		return config.Problems{{Value: "security.auth_to_local", What: err.Error(), Fix: "correct the rule"}}
	}
	return nil
}

// keytabEvery is how often the keytab is read again. Reading it during a login is no option, because a login holds a
// lock that the event loop also takes.
const keytabEvery = time.Second

// reloadKeytab rereads the keytab periodically, and switches to its new keys if it has changed. It returns when the
// given channel is closed.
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
