package client_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/wire"
)

// loseAnswers makes the server hang up instead of answering the next n requests of a kind. It counts all of that kind.
func (w *fixture) loseAnswers(op wire.OpCode, n int32) *atomic.Int32 {
	received := new(atomic.Int32)
	w.server.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op == op && received.Add(1) <= n {
			return clienttest.DropAfter
		}
		return clienttest.Answer
	})
	return received
}

func TestReadsAreRepeatedOnlyOnRequest(t *testing.T) {
	for retry, want := range map[bool]error{false: client.ErrConnectionLoss, true: nil} {
		withFixture(t, client.Options{RetryReads: retry}, func(w *fixture) {
			ctx, c := w.Context(), w.client
			reads := new(client.Reads).Get("/")
			for op, read := range map[wire.OpCode]func() error{
				wire.OpGetData:      func() error { _, _, err := c.Get(ctx, "/"); return err },
				wire.OpExists:       func() error { _, _, err := c.Exists(ctx, "/"); return err },
				wire.OpGetChildren2: func() error { _, err := c.Children(ctx, "/"); return err },
				wire.OpGetACL:       func() error { _, _, err := c.GetACL(ctx, "/"); return err },
				wire.OpMultiRead:    func() error { _, err := c.MultiRead(ctx, reads); return err },
				wire.OpSync:         func() error { return c.Sync(ctx, "/") },
			} {
				w.loseAnswers(op, 2)
				require.ErrorIs(w, read(), want, op)
			}
		})
	}
}

func TestRepeatedReadSetsOneWatch(t *testing.T) {
	withFixture(t, client.Options{RetryReads: true}, func(w *fixture) {
		w.create("/a", "data")
		w.loseAnswers(wire.OpGetData, 1)
		data, _, events, err := w.client.GetW(w.Context(), "/a")
		require.NoError(w, err)
		require.Equal(w, "data", string(data))
		require.NoError(w, w.client.Delete(w.Context(), "/a", client.AnyVersion))
		w.expect(events, client.EventDeleted, "/a")
		w.expectEnd(events)
	})
}

func TestRetryReadsIsBoundedAndSparesWrites(t *testing.T) {
	withFixture(t, client.Options{RetryReads: true}, func(w *fixture) {
		reads := w.loseAnswers(wire.OpGetData, 100)
		_, _, err := w.client.Get(w.Context(), "/")
		require.ErrorIs(w, err, client.ErrConnectionLoss)
		require.EqualValues(w, 5, reads.Load())

		writes := w.loseAnswers(wire.OpSetData, 100)
		_, err = w.client.Set(w.Context(), "/", nil, client.AnyVersion)
		require.ErrorIs(w, err, client.ErrConnectionLoss)
		require.EqualValues(w, 1, writes.Load())
	})
}

func TestAnswerTimeoutAppliesToEachRequest(t *testing.T) {
	const timeout = 3 * time.Second
	withFixture(t, client.Options{RetryReads: true, AnswerTimeout: timeout}, func(w *fixture) {
		w.loseAnswers(wire.OpGetData, 8) // more than RetryReads alone allows
		_, _, err := w.client.Get(w.Context(), "/")
		require.NoError(w, err)

		w.server.Refuse(true)
		w.server.Drop()
		began := time.Now() // the time is fake
		_, _, err = w.client.Get(w.Context(), "/")
		require.ErrorIs(w, err, context.DeadlineExceeded)
		require.Equal(w, timeout, time.Since(began))
		require.ErrorIs(w, err, client.ErrNotSent)
		w.server.Refuse(false)
	})
}

// slowConn receives 1,000 bytes a second.
type slowConn struct{ net.Conn }

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 100)])
	time.Sleep(time.Duration(n) * time.Millisecond) // the time is fake
	return n, err
}

func (w *fixture) dialSlowly(answerTimeout time.Duration) *client.Client {
	c, err := client.Dial(w.Context(), client.Options{
		Servers:       []string{"distant:2181"},
		AnswerTimeout: answerTimeout,
		Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := w.server.Dial(ctx, network, address)
			return slowConn{conn}, err
		},
	})
	require.NoError(w, err)
	return c
}

func TestAnswerTimeoutSparesAnAnswerThatIsArriving(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		value := strings.Repeat("x", 200_000)
		w.create("/large", value)
		c := w.dialSlowly(100 * time.Second)
		defer func() { require.NoError(w, c.Close(w.Context())) }()

		data, _, err := c.Get(w.Context(), "/large")
		require.NoError(w, err)
		require.Equal(w, value, string(data))
	})
}

func TestAnswerTimeoutSparesRequestsBehindLargeAnswers(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		w.create("/large", strings.Repeat("x", 1000))
		c := w.dialSlowly(3 * time.Second)
		defer func() { require.NoError(w, c.Close(w.Context())) }()

		const reads = 10
		require.NoError(w, parallel.UntilError(reads, reads, func(int) error {
			_, _, err := c.Get(w.Context(), "/large")
			return err
		}))
	})
}

func TestAnswerTimeoutEndsTheWaitForASentRequest(t *testing.T) {
	const timeout = time.Second
	withFixture(t, client.Options{AnswerTimeout: timeout}, func(w *fixture) {
		w.create("/a", "")
		w.server.Decide(func(clienttest.Request) clienttest.Action { return clienttest.Ignore })
		for range 2 {
			began := time.Now() // the time is fake
			_, err := w.client.Set(w.Context(), "/a", nil, client.AnyVersion)
			require.ErrorIs(w, err, context.DeadlineExceeded)
			require.NotErrorIs(w, err, client.ErrNotSent)
			require.Equal(w, timeout, time.Since(began))
		}
		w.server.Decide(func(clienttest.Request) clienttest.Action { return clienttest.Answer })
		w.server.Drop()
	})
}
