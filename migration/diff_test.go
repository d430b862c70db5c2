package migration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

// TestDiffWhileInUse: a change that reaches the second cluster a moment later is no difference.
func TestDiffWhileInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clusters [2]*client.Client
		for i := range clusters {
			server := clienttest.New()
			c, err := client.Dial(t.Context(), client.Options{Servers: []string{"server"}, Dialer: server.Dial})
			require.NoError(t, err)
			defer func() {
				assert.NoError(t, c.Close(t.Context()))
				server.Close()
			}()
			clusters[i] = c
		}
		write := func(i int, path string) {
			_, err := clusters[i].Create(t.Context(), path, nil, client.CreateOptions{})
			assert.NoError(t, err)
		}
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
