package compatibility

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	goclient "github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestAuditLog checks that the line for each operation has ZooKeeper's fields in ZooKeeper's order.
func TestAuditLog(t *testing.T) {
	t.Parallel()
	server := New(t, Zabkeeper, Configuration{Lines: "audit.enable=true\n"})
	ctx := t.Context()
	session := processes.Connect(t, goclient.Options{Servers: []string{server.Address}})
	require.NoError(t, session.AddAuth(ctx, "digest", []byte("bob:secret")))
	_, _ = session.Create(ctx, "/p", nil, goclient.CreateOptions{})
	_, _ = session.Create(ctx, "/p", nil, goclient.CreateOptions{}) // exists
	_, _ = session.Create(ctx, "/e-", nil, goclient.CreateOptions{Mode: goclient.ModeEphemeralSequential})
	_, _ = session.SetACL(ctx, "/p", goclient.OpenACL(), goclient.AnyVersion)
	var ops goclient.Ops
	ops.Set("/p", []byte("line\nsession=0x0"), goclient.AnyVersion)
	ops.Delete("/p", goclient.AnyVersion)
	_, _ = session.Multi(ctx, &ops)
	_ = session.Delete(ctx, "/p\tresult=success", goclient.AnyVersion)
	_ = session.Close(ctx)

	const bob = "session=S user=127.0.0.1,bob ip=127.0.0.1 operation="
	want := []string{
		"operation=serverStart result=success",
		bob + "create znode=/p znode_type=persistent result=success",
		bob + "create znode=/p znode_type=persistent result=failure",
		bob + "create znode=/e-0000000001 znode_type=ephemeral_sequential result=success",
		bob + "setAcl znode=/p acl=world:anyone:cdrwa result=success",
		bob + "setData znode=/p result=success",
		bob + "delete znode=/p result=success",
		bob + "ephemeralZNodeDeletionOnSessionCloseOrExpire znode=/e-0000000001 result=success",
	}
	var got []string
	processes.Eventually(t, fmt.Sprintf("the audit log has %d lines", len(want)), func() bool {
		b, _ := os.ReadFile(filepath.Join(server.server.Data, "zookeeper_audit.log"))
		got = strings.Split(strings.TrimSpace(string(b)), "\n")
		return len(got) >= len(want)
	})
	for i, line := range want {
		_, fields, _ := strings.Cut(got[i], "AuditLogger: ")
		for f := range strings.SplitSeq(fields, "\t") {
			if id, ok := strings.CutPrefix(f, "session="); ok {
				fields = strings.Replace(fields, id, "S", 1)
			}
			if strings.HasPrefix(f, "user=") && i == 0 {
				fields = strings.Replace(fields, f+"\t", "", 1)
			}
		}
		if fields = strings.ReplaceAll(fields, "\t", " "); fields != line {
			t.Errorf("line %d\ngot  %s\nwant %s", i+1, fields, line)
		}
	}
}
