package migration

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/migration/learner"
)

// slowCloser is a connection that needs a moment to close. It fails the test if ended is closed before it is done.
type slowCloser struct {
	net.Conn
	t     *testing.T
	ended chan struct{}
}

func (l slowCloser) Close() error {
	select {
	case <-l.ended:
		l.t.Error("the copy goes on after its move has ended")
	case <-time.After(300 * time.Millisecond):
	}
	return l.Conn.Close()
}

// TestInterruptedMove checks that an interrupted move does not wait for an ensemble that does not answer. It must return only
// after its copier has stopped, because otherwise both would wait for the same batch.
func TestInterruptedMove(t *testing.T) {
	address := embedded.Start(t)
	to := copierFor(t, address)
	ctx, interrupt := context.WithCancelCause(t.Context())
	interrupted, ended := errors.New("interrupted"), make(chan struct{})
	silent := func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			_, _ = far.Read(make([]byte, 1000))
			interrupt(interrupted)
		}()
		return slowCloser{near, t, ended}, nil
	}
	m := Move{From: &learner.Learner{Leaders: []string{"leader"}, Dialer: silent, Timeout: time.Hour}, To: to, Log: t.Logf,
		Show: func(*Copier) (done func()) { return func() {} }}
	_, _, err := m.Run(ctx)
	close(ended)
	if !errors.Is(err, interrupted) {
		t.Errorf("got %v", err)
	}
}

func TestClusterMustStillHaveTheCopy(t *testing.T) {
	address := embedded.Start(t)
	copier, other := copierFor(t, address), copierFor(t, address)
	require.ErrorContains(t, checkCopy(t.Context(), copier), "the new cluster is empty")
	require.NoError(t, copier.Begin())
	require.NoError(t, copier.Copied(7))
	require.NoError(t, checkCopy(t.Context(), copier))
	require.NoError(t, other.Begin())
	require.ErrorContains(t, checkCopy(t.Context(), copier), "an unfinished copy")
	require.NoError(t, other.Copied(6))
	require.ErrorContains(t, checkCopy(t.Context(), copier), "a copy up to transaction 0x6")
}
