package cli

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestAnEmptyNameStopsExportAndStat(t *testing.T) {
	at := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", at)
	runAt(t, at, 0, "", "put -p /tenants/acme/key secret")
	for _, line := range []string{
		"export /tenants/$X", "export /$X/tenants", "export $X", "export " + at + "/tenants/$X", "export --server " + at + "/tenants/$X",
		"export --server " + at + "/tenants/$X /acme", "stat /tenants/$X", "stat tenants/$X", "stat /tenants/$X/acme", "cli stat /tenants/$X",
	} {
		status, stderr := runUnset("", line)
		assert.Equal(t, console.StatusUsage, status, line)
		assert.Contains(t, stderr, unsetHint, line)
	}
	assert.Contains(t, runAt(t, at, console.StatusFailed, "stat /tenants/", "cli"), unsetHint)
	for _, line := range []string{"export", "export /", "export " + at, "stat /", "ls /tenants/", "get /tenants/", "zkCli.sh stat /tenants/"} {
		status, stderr := runUnset("", line)
		assert.Zero(t, status, "%s: %s", line, stderr)
	}
}

func TestAnEmptyChrootStopsExport(t *testing.T) {
	at := embedded.Start(t)
	empty := at + "/"
	t.Setenv("ZABKEEPER_SERVERS", empty)
	for _, args := range [][]string{
		{"export", empty}, {"export", "--server", empty}, {"export"}, {"export", "/zookeeper"},
	} {
		status, stdout, stderr := run("", args...)
		assert.Equal(t, console.StatusUsage, status, args)
		assert.Empty(t, stdout, args)
		assert.Contains(t, stderr, unsetHint, args)
	}
	for _, args := range [][]string{
		{"export", at}, {"export", "--server", at, "/"}, {"ls", "/"},
		{"stat", "--server", empty, "/"}, {"cli", empty, "stat", "/"}, {"stat", "/"},
	} {
		status, _, stderr := run("", args...)
		assert.Zero(t, status, stderr)
	}
	status, _, stderr := asLink(t, empty, "", "stat", "/")
	assert.Zero(t, status, stderr)
}

func TestSetACLOfTheWholeTreeNeedsAFlag(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "", asAnna+"create -p /app/secret x auth::cdrwa")
	for _, address := range []string{at, at + "/app"} {
		assert.Contains(t, runAt(t, address, console.StatusUsage, "", asAnna+"setAcl -R / world:anyone:cdrwa"), "add --whole-tree")
		runAt(t, address, console.StatusFailed, "setAcl -R / world:anyone:cdrwa", asAnna+"cli")
	}
	assert.Equal(t, "anna:cdrwa", aclOf(t, at, "/app/secret"))
	runAt(t, at, 0, "", asAnna+"setAcl -R --whole-tree / auth::cdra")
	assert.Equal(t, "anna:cdra", aclOf(t, at, "/app/secret"))
	runAt(t, at, 0, "", asAnna+"cli --zkcli setAcl -R / auth::ra")
	assert.Equal(t, "anna:ra", aclOf(t, at, "/app/secret"))
}

func TestAFailedCopyOrMoveEndsAScript(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "create -p /old/a x\ncreate /saved", "cli")
	for _, line := range []string{"cp -r /old /saved", "  mv /old /saved", "cp -r /old", "cp -r /old /missing/saved"} {
		assert.Contains(t, runAt(t, at, console.StatusFailed, line+"\ndeleteall /old", "cli"), "stopped at line 1", line)
		runAt(t, at, 0, "", "stat /old/a")
	}
}

func TestQuotasAreNotNested(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "create -p /teams/a/cache\ncreate /teams/ab\nsetquota -N 5 /teams/a", "cli --strict")
	assert.Contains(t, runAt(t, at, console.StatusFailed, "", "setquota -n 100 /teams/a/cache"), "first run: delquota /teams/a")
	assert.Contains(t, runAt(t, at, console.StatusFailed, "", "setquota -n 100 /teams"), "a quota on 1 node (/teams/a)")
	runAt(t, at, 0, "", "setquota -n 100 /teams/ab")

	t.Log("nested quotas that exist can be changed")
	runAt(t, at, 0, "", "create -p /zookeeper/quota/teams/a/cache/zookeeper_limits count=9,bytes=-1")
	runAt(t, at, 0, "setquota -n 8 /teams/a/cache\nsetquota -N 6 /teams/a", "cli --strict")

	t.Log("a deleted quota is no obstacle")
	runAt(t, at, 0, "delquota /teams/a/cache\ndelquota /teams/a\ndelquota /teams/ab\nsetquota -N 9 /teams", "cli --strict")
}

func TestMoveShedsNoQuota(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "create -p /teams/a/x\nsetquota -N 9 /teams/a", "cli --strict")
	for address, line := range map[string]string{at: "mv /teams /moved", at + "/teams": "mv /a /b"} {
		assert.Contains(t, runAt(t, address, console.StatusFailed, "", line), "the quota of 1 node (/teams/a) would stay")
	}
	runAt(t, at, 0, "mv /teams/a/x /teams/a/y\ndelquota /teams/a\nmv /teams/a /teams/b\nstat /teams/b/y", "cli --strict")
}

func TestMoveInAChrootReadsQuotasWithTheScriptsLogin(t *testing.T) {
	const login = "addauth digest anna:secret\n"
	at := embedded.Start(t)
	runAt(t, at, 0, login+"create -p /teams/a\ncreate -p /zookeeper/quota/teams/a\nsetAcl /zookeeper/quota/teams/a auth::cdrwa", "cli --strict")
	runAt(t, at+"/teams", console.StatusFailed, "", "mv /a /b")
	runAt(t, at+"/teams", 0, login+"mv /a /b\nstat /b", "cli --strict")
}
