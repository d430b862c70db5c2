package learner

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
)

// logIn logs in to a server of the ensemble, if a user is set.
func (l *Learner) logIn(conn net.Conn) error {
	if l.User == "" {
		return nil
	}
	if err := conn.SetDeadline(time.Now().Add(dialTime)); err != nil {
		return err
	}
	login := peerlogin.Login{Own: &sasl.Credentials{User: l.User, Password: l.Password}}
	err := login.LogIn(conn)
	if errors.Is(err, peerlogin.ErrRefused) { // this error already names the user
		return err
	}
	if err != nil {
		return fmt.Errorf("cannot log in as %q: %w", l.User, err)
	}
	return conn.SetDeadline(time.Time{})
}
