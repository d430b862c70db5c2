package clients

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// cClient compiles testdata/c_work.c with ZooKeeper's C client, which supports TLS.
func cClient(t *testing.T) string {
	t.Helper()
	out, err := command(t, "./build_c_client.sh").Output()
	processes.Need(t, "ZooKeeper's C client", err == nil)
	library, program := strings.TrimSpace(string(out)), filepath.Join(t.TempDir(), "c_work")
	build := command(t, "gcc", "-DTHREADED", "-DHAVE_OPENSSL_H", "-I", library, "-o", program, "testdata/c_work.c",
		filepath.Join(library, "libzookeeper.a"), "-lssl", "-lcrypto", "-lpthread", "-lm")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("gcc: %v\n%s", err, out)
	}
	return program
}

// TestCClient runs testdata/c_work.c, which asks for a server to be killed and started again.
func TestCClient(t *testing.T) {
	program := cClient(t)
	c := processes.New(t, 3)
	serve(t, command(t, program, strings.Join(c.Addresses(), ",")), restarts(c))
}
