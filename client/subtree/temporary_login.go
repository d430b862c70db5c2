package subtree

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

// closeTime limits the wait for the end of the second session. It is short, because that session has no ephemeral
// znodes, and so may just as well expire.
const closeTime = 2 * time.Second

// dialTemporary opens a second session, with a digest login whose password is never stored. The
// caller's session must not get that login: it cannot log out, and its later znodes with the
// scheme auth would belong to a user who no longer exists.
func dialTemporary(ctx context.Context, zk *client.Client) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, max(zk.SessionTimeout(), client.DefaultSessionTimeout))
	defer cancel()
	second, err := zk.DialAgain(ctx)
	if err != nil {
		return nil, err
	}
	login := []byte(defaultacl.TemporaryUser + ":" + rand.Text())
	err = retryOnConnectionLoss(func() error { return second.AddAuth(ctx, "digest", login) })
	if err == nil {
		err = syncSession(ctx, second)
	}
	if err != nil {
		closeTemporary(second)
		return nil, err
	}
	// End the second session together with the first one, in case the program never calls Import.Finish.
	go func() {
		select {
		case <-zk.Done():
			closeTemporary(second)
		case <-second.Done():
		}
	}()
	return second, nil
}

func closeTemporary(second *client.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	_ = second.Close(ctx)
}

// syncSession makes a session see what was written through other servers.
func syncSession(ctx context.Context, zk *client.Client) error {
	return retryOnConnectionLoss(func() error { return zk.Sync(ctx, "/") })
}

// loginNeededError is an ErrNoAuth for a parent whose children only a real login can create.
type loginNeededError struct {
	path  string
	cause error
}

func (e *loginNeededError) Error() string {
	return fmt.Sprintf("it takes a login to create the children of %s, and the servers did not accept "+
		"a temporary one (%v); log in with --auth", e.path, e.cause)
}

func (*loginNeededError) Unwrap() error { return client.ErrNoAuth }
