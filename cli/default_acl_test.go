package cli

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

const asAnna = "--auth digest:anna:secret "

// aclOf returns a znode's ACL as anna sees it, without the hashes.
func aclOf(t *testing.T, address, path string) string {
	t.Helper()
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{address}, Digest: &client.Digest{User: "anna", Password: "secret"}})
	require.NoError(t, err)
	defer c.Close(t.Context())
	acl, _, err := c.GetACL(t.Context(), path)
	require.NoError(t, err, path)
	var entries []string
	for _, entry := range acl {
		user, _, _ := strings.Cut(entry.ID.ID, ":")
		entries = append(entries, user+":"+entry.Perms.String())
	}
	return strings.Join(entries, ",")
}

func TestANewZnodeTakesItsParentsACL(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, `create /s "" auth::cdrwa
create /s/create
put /s/put x
put -p /s/p/q x
create -s /s/
create /s/open "" world:anyone:cdrwa
create /s/open/x
create /s/changed
create /s/changed/before
setAcl /s/changed auth::cdrwa,world:anyone:r
create /s/changed/after
create /s/again "" world:anyone:cdrwa
create /s/again/x
deleteall /s/again
create -p /s/again/y
create /marked "" auth::cdrwa,auth::r
create /marked/x
create /imported "" auth::cdrwa,digest:zabkeeper-temporary:ikIaKsbtGweaHnb/jKn7OHqbunM=:cdra,digest:bob:ikIaKsbtGweaHnb/jKn7OHqbunM=:cdra
create /imported/x
create /shared "" auth::cdrwa,world:anyone:cr
create /shared/x
setAcl / auth::cdrwa,world:anyone:r
create -p /top/x
`, asAnna+"cli --strict")
	runAt(t, at, 0, `create /s/multi
create /s/multi/x
create -p /top/a/b "" auth::cdrwa
create /top/a/c
delete /s/open/x
create /s/open/x "" auth::cdrw
create /s/open/x/y
`, asAnna+"multi")
	runAt(t, at+"/s", 0, "", asAnna+"put /below-chroot x")
	runAt(t, at+"/s/chroot", 0, "", asAnna+"create /")
	runAt(t, at+"/s/deep/chroot", 0, "", asAnna+"create -p /x")
	runAt(t, at, 0, "", asAnna+"cli --zkcli create /s/link")
	for want, paths := range map[string]string{
		"anna:cdrwa": "/s/create /s/put /s/p /s/p/q /s/0000000003 /s/changed/before /s/again/y /marked/x /imported/x " +
			"/s/multi/x /top/a/c /s/below-chroot /s/chroot /s/deep /s/deep/chroot/x",
		"anna:cdrw":            "/s/open/x/y",
		"anna:cdrwa,anyone:r":  "/s/changed/after",
		"anna:cdrwa,anyone:cr": "/shared/x",
		"anyone:cdrwa":         "/top /top/x /s/link",
	} {
		for path := range strings.FieldsSeq(paths) {
			assert.Equal(t, want, aclOf(t, at, path), path)
		}
	}
}

func TestAnACLThatCannotBeCopiedIsRefused(t *testing.T) {
	at := embedded.Start(t)
	for name, c := range map[string]struct{ acl, reason string }{
		"unreadable": {"auth::cdrwa,world:anyone:c", "you may not read it"},
		"hidden":     {"auth::cdrwa,world:anyone:cdr", "hide its digests"},
		"locking":    {"ip:192.0.2.1:cdrwa,world:anyone:cr", "would lock you out"},
	} {
		runAt(t, at, 0, fmt.Sprintf("create /%s x %s\ncreate /%[1]s/old x world:anyone:cdrwa", name, c.acl), asAnna+"cli")
		for _, line := range []string{"create /%s/x", "put /%s/x y", "create -p /%s/x/y", "create -s /%s/"} {
			out := runAt(t, at, console.StatusFailed, "", fmt.Sprintf(line, name))
			assert.Contains(t, out, c.reason)
			assert.Contains(t, out, "auth::cdrwa")
		}
		assert.Contains(t, runAt(t, at, console.StatusFailed, "create /first\ncreate /"+name+"/x", "multi"), "line 2")
		assert.Contains(t, runAt(t, at, 125, "", "lock /"+name+"/x true"), "give --acl")
		assert.Equal(t, "[old]\n", runAt(t, at, 0, "", asAnna+"cli ls /"+name))
		runAt(t, at, 0, "", "put /"+name+"/old y")
		runAt(t, at, 0, "", "create --if-missing /"+name+"/old")
		runAt(t, at, 0, "", "create /"+name+"/x y world:anyone:cdrwa")
	}
	runAt(t, at, 0, "", asAnna+"create /private x auth::cdrwa")
	assert.NotContains(t, runAt(t, at, console.StatusFailed, "", "create /private/x"), "ACL of", "an ACL would not help")
}

func TestTheFoldersOfALockTakeTheirParentsACL(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "create /s x auth::cdrwa\ncreate /shared x auth::cdrwa,world:anyone:cdr", asAnna+"cli")
	runAt(t, at, 0, "", asAnna+"lock /s/a/lock true")
	runAt(t, at, 0, "", asAnna+"elect /s/a/election true")
	runAt(t, at, 0, "", asAnna+"put /s/a/data x")
	runAt(t, at, 0, "", asAnna+"create /s/open 2 world:anyone:cdrwa")
	runAt(t, at, 0, "", asAnna+"lock -n 2 /s/open true")
	for _, path := range []string{"/s/a", "/s/a/lock", "/s/a/election", "/s/open-__lock__"} {
		assert.Equal(t, "anna:cdrwa,anna:r", aclOf(t, at, path), "with one mark")
	}
	assert.Equal(t, "anna:cdrwa", aclOf(t, at, "/s/a/data"))
	runAt(t, at, 0, "", "lock /shared true") // it creates no folder, so the hidden digest does not matter
}

// The test server is like ZooKeeper, which cannot create parents in the same request.
func TestParentsTakeTheACLWithZooKeeper(t *testing.T) {
	_, at := newServer(t)
	const acl = "world:anyone:cdrw"
	runAt(t, at, 0, "create /s x "+acl+"\nput -p /s/a/b/c x\ncreate -p /s/d/e x world:anyone:r", "cli --strict")
	for _, path := range []string{"/s/a", "/s/a/b", "/s/a/b/c", "/s/d"} {
		assert.Equal(t, "anyone:cdrw", aclOf(t, at, path), path)
	}
}

func TestAScriptReadsEachParentOnce(t *testing.T) {
	const lines = 300
	s, at := newServer(t)
	var reads, trials atomic.Int32
	s.Decide(func(r clienttest.Request) clienttest.Action {
		switch r.Op {
		case wire.OpGetACL:
			reads.Add(1)
		case wire.OpMulti:
			trials.Add(1)
		}
		return clienttest.Answer
	})
	script := "create /open\ncreate /s x world:anyone:cdrw\n"
	for i := range lines {
		script += fmt.Sprintf("create /open/%d\nput /s/%[1]d x\nsetAcl /s/%[1]d world:anyone:r\ndelete /open/%[1]d\n", i)
	}
	runAt(t, at, 0, script, "cli --strict")
	assert.Less(t, reads.Load(), int32(lines/10), "two reads, and two more after each stall of this machine")
	assert.Zero(t, trials.Load())
}

func TestALockCreatesAChrootOfSeveralLevels(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at+"/team/prod/app", 0, "", "lock /job true")
	assert.Equal(t, "[app]\n", runAt(t, at, 0, "", "cli ls /team/prod"))
	runAt(t, at, 0, "create /s x auth::cdrwa", asAnna+"cli")
	runAt(t, at+"/s/prod/app", 0, "", asAnna+"elect /job true")
	assert.Equal(t, "anna:cdrwa", aclOf(t, at, "/s/prod"))
}

func TestAClosedRootProtectsNewZnodes(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "setAcl / auth::cdrwa\nput /put x\ncreate -p /p/q x", asAnna+"cli --strict")
	runAt(t, at, 0, "create /multi x", asAnna+"multi")
	runAt(t, at, 0, `{"path":"/","text":"x"}`, asAnna+"import /import")
	runAt(t, at+"/chroot", 0, "", asAnna+"put -p /x y")
	for path := range strings.FieldsSeq("/put /p /p/q /multi /import /chroot /chroot/x") {
		assert.Equal(t, "anna:cdrwa", aclOf(t, at, path), path)
	}
	runAt(t, at, 0, "", asAnna+"lock /locks/a true")
	assert.Equal(t, "anna:cdrwa,anna:r", aclOf(t, at, "/locks"))
}

func TestHiddenDigestsAreLeftOutIfEveryoneMayReadAndWrite(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "", asAnna+"create /shared x auth::cdrwa,world:anyone:cdrw,ip:192.0.2.1:a")
	runAt(t, at, 0, "", "put -p /shared/a/b x")
	runAt(t, at, 0, "", "lock /shared/lock true")
	assert.Equal(t, "anyone:cdrw,192.0.2.1:a", aclOf(t, at, "/shared/a/b"))
}

func TestPutTakesAnACL(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "put --acl auth::cdrw /secret one\nput --acl auth::cdrw /secret two\nput /open old", asAnna+"cli --strict")
	assert.Equal(t, "anna:cdrw", aclOf(t, at, "/secret"))
	assert.Equal(t, "two\n", runAt(t, at, 0, "", asAnna+"get /secret"))
	assert.Contains(t, runAt(t, at, console.StatusFailed, "", asAnna+"put --acl auth::cdrwa /open secret"), "everyone may read")
	assert.Equal(t, "old\n", runAt(t, at, 0, "", "get /open"))
	runAt(t, at, console.StatusUsage, "", "put --acl anna /other x")
}
