package installing

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const collectionScripts = collection + "/playbooks/files"

// TestCollectionIgnoresOtherFilesInTLS makes certificates in a folder that also has a file which cannot be read.
func TestCollectionIgnoresOtherFilesInTLS(t *testing.T) {
	processes.NeedProgram(t, "base64")
	tls := t.TempDir()
	require.NoError(t, os.Symlink("missing", filepath.Join(tls, "app.p12")))
	input := base64.StdEncoding.EncodeToString([]byte("1 127.0.0.1 7101 7201 2181\n")) + " nodes.txt\n"

	_, err := processes.Command(input, "sh", collectionScripts+"/certificates.sh", "write", processes.Binary, tls, "--if-needed")
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(tls, "server-1.pem"))
}

// TestCollectionSparesServersIfMemoryRunsOut checks that the kernel would first kill the program with which a recovery reads a
// machine's data. A script takes that program's place, and records its own score.
func TestCollectionSparesServersIfMemoryRunsOut(t *testing.T) {
	processes.NeedProgram(t, "realpath")
	data, cache := t.TempDir(), t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(data, "log"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(data, "log", "log.0000000100000001"), nil, 0o600))
	score := filepath.Join(cache, "score")
	program := "#!/bin/sh\ncat /proc/self/oom_score_adj >" + score + "\nexit 1\n"
	require.NoError(t, os.WriteFile(filepath.Join(cache, "zabkeeper"), []byte(program), 0o700))
	folders := strings.NewReplacer("/var/lib/zabkeeper", data, "/var/cache/zabkeeper", cache)
	script := folders.Replace(readFile(t, collectionScripts+"/restore.sh"))

	out, err := processes.Command(script, "sh", "-s", "holdings", "saved-now", "1")
	require.NoError(t, err)
	require.Contains(t, out, "unreadable: true")
	require.Equal(t, "1000\n", readFile(t, score))
}
