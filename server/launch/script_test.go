package launch

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/server"
)

// Scripts run 'zkServer.sh status' right after the first 'zkServer.sh start'.
func TestStartOutlastsTheWaitOfANewLoneServer(t *testing.T) {
	t.Chdir(t.TempDir())
	for address, want := range map[string]time.Duration{"0.0.0.0": startupWait + time.Second, "127.0.0.1": startupWait} {
		require.NoError(t, os.WriteFile("zoo.cfg", []byte("dataDir=data\nclientPort=2181\nclientPortAddress="+address+"\n"), 0o600))
		plan, err := server.Resolve(server.Flags{ZooCfg: "zoo.cfg"})
		require.NoError(t, err)
		require.Equal(t, want, startupFailureTimeout(t.Context(), plan), address)
	}
}
