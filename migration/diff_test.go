package migration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

// twoClusters returns clients of two empty servers, and a function that creates a znode in one of them.
func twoClusters(t *testing.T) (clusters [2]*client.Client, write func(i int, path string)) {
	for i := range clusters {
		server := clienttest.New()
		c, err := client.Dial(t.Context(), client.Options{Servers: []string{"server"}, Dialer: server.Dial})
		require.NoError(t, err)
		t.Cleanup(func() {
			assert.NoError(t, c.Close(context.Background()))
			server.Close()
		})
		clusters[i] = c
	}
	return clusters, func(i int, path string) {
		_, err := clusters[i].Create(t.Context(), path, nil, client.CreateOptions{})
		assert.NoError(t, err)
	}
}

// TestDiffSharesItsPauses also covers a subtree that the second cluster gets during the pauses.
func TestDiffSharesItsPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clusters, write := twoClusters(t)
		var want, found []string
		for i := range 600 {
			path := fmt.Sprintf("/%03d", i)
			write(0, path)
			write(1, path)
			write(0, path+"/extra")
			want = append(want, path)
		}
		write(0, "/late")
		write(0, "/late/extra")
		time.AfterFunc(attemptPause/2, func() { write(1, "/late") })
		began := time.Now()
		c := Comparison{A: clusters[0], B: clusters[1]}
		require.NoError(t, c.Run(t.Context(), func(d Difference) error {
			found = append(found, d.Path)
			return nil
		}))
		require.Equal(t, append(want, "/late"), found)
		require.Equal(t, 2*(attemptsMax-1)*attemptPause, time.Since(began), "simulated time, for the tree and for /late")
	})
}

// TestDiffWhileInUse: a change that reaches the second cluster a moment later is no difference.
func TestDiffWhileInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clusters, write := twoClusters(t)
		write(0, "/late")
		write(0, "/missing")
		time.AfterFunc(attemptPause*3/2, func() { write(1, "/late") })
		var found []string
		c := Comparison{A: clusters[0], B: clusters[1]}
		err := c.Run(t.Context(), func(d Difference) error {
			found = append(found, d.Path+": "+d.What)
			return nil
		})
		require.NoError(t, err)
		if got := strings.Join(found, "; "); got != "/: children only in the first cluster: missing" {
			t.Errorf("got %q", got)
		}
	})
}
