package subtree_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Consumers delete the entries of a queue all the time, and recipes the paths of idle locks.
func TestExportSkipsAZnodeThatIsDeletedWhileItIsRead(t *testing.T) {
	server := clienttest.New()
	defer server.Close()
	dial := func() fixture {
		zk, err := client.Dial(t.Context(), client.Options{Servers: []string{"server:2181"}, Dialer: server.Dial})
		require.NoError(t, err)
		t.Cleanup(func() { _ = zk.Close(t.Context()) })
		return fixture{t, zk}
	}
	f := dial()
	consumer := dial()
	for _, path := range []string{"/jobs", "/jobs/taken", "/jobs/waiting"} {
		_, err := f.zk.Create(t.Context(), path, nil, client.CreateOptions{})
		require.NoError(t, err)
	}
	server.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op != wire.OpGetACL || r.Path != "/jobs/taken" {
			return clienttest.Answer
		}
		assert.NoError(t, consumer.zk.Delete(t.Context(), r.Path, client.AnyVersion))
		return clienttest.Answer
	})
	if got := f.export("/jobs"); strings.Contains(got, "taken") || !strings.Contains(got, "waiting") {
		t.Errorf("the export is %s", got)
	}
}
