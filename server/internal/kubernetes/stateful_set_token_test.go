package kubernetes

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/replica"
)

// TestServersAgreeOnTheBackupToken: both servers find the secret empty, and the second one to write it takes the first one's token.
func TestServersAgreeOnTheBackupToken(t *testing.T) {
	var mu sync.Mutex
	var stored tokenSecret
	stored.Metadata.ResourceVersion = "1"
	var bothHaveRead sync.WaitGroup
	bothHaveRead.Add(2)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPatch {
			bothHaveRead.Done()
			bothHaveRead.Wait()
		}
		mu.Lock()
		defer mu.Unlock()
		if r.Method == http.MethodPatch {
			var patch tokenSecret
			assert.NoError(t, json.NewDecoder(r.Body).Decode(&patch))
			if patch.Metadata != stored.Metadata {
				w.WriteHeader(http.StatusConflict)
				return
			}
			stored.Data, stored.Metadata.ResourceVersion = patch.Data, "2"
		}
		assert.NoError(t, json.NewEncoder(w).Encode(stored))
	}))
	defer api.Close()
	set := &StatefulSet{secretURL: api.URL, tokenFile: filepath.Join(t.TempDir(), "token")}
	require.NoError(t, os.WriteFile(set.tokenFile, []byte("of-the-pods"), 0o600))

	var tokens [2]replica.Token
	var servers sync.WaitGroup
	for i := range tokens {
		servers.Go(func() {
			var err error
			tokens[i], err = set.getOrCreateBackupToken(t.Context())
			assert.NoError(t, err)
		})
	}
	servers.Wait()
	later, err := set.getOrCreateBackupToken(t.Context())
	require.NoError(t, err)
	require.NotZero(t, later)
	require.Equal(t, [2]replica.Token{later, later}, tokens)
}
