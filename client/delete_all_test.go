package client_test

import (
	"bytes"
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestDeleteAllGoesOnAfterALostConnection(t *testing.T) {
	for _, op := range []wire.OpCode{wire.OpGetChildren2, wire.OpMulti} {
		withFixture(t, client.Options{}, func(w *fixture) {
			w.create("/a", "")
			for i := range 10 {
				w.create(fmt.Sprint("/a/", i), "")
			}
			w.loseAnswers(op, 2)
			_, err := w.client.DeleteAll(w.Context(), "/a", 3)
			require.NoError(w, err)
			_, exists := w.server.Data("/a")
			require.False(w, exists)
		})
	}
}

func TestDeleteAllGivesUpIfEveryConnectionBreaks(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		w.create("/a", "")
		attempts := w.loseAnswers(wire.OpGetChildren2, 100)
		_, err := w.client.DeleteAll(w.Context(), "/a", 3)
		require.ErrorIs(w, err, client.ErrConnectionLoss)
		require.EqualValues(w, 5, attempts.Load())
	})
}

func TestDeleteAllDeletesAZnodeThatIsCreatedMeanwhile(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		w.create("/a", "")
		w.create("/a/early", "")
		var once sync.Once
		c := w.dialIntercepted(func(frame []byte) {
			if bytes.Contains(frame, []byte("/a/early")) { // the client has listed the children
				once.Do(func() { w.create("/a/late", "") })
			}
		})
		defer func() { require.NoError(w, c.Close(w.Context())) }()

		done, err := c.DeleteAll(w.Context(), "/a", 10)
		require.NoError(w, err)
		require.Equal(w, 3, done.Nodes)
	})
}
