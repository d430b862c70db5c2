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
	processes.NeedProgram(t, "gcc")
	processes.NeedJavaClients(t) // ZooKeeper's jars generate some of the sources
	library := processes.Prepared(t, "./build_c_client.sh")
	program := filepath.Join(t.TempDir(), "c_work")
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
