package subtrees

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func importCopy(t *trial) {
	o := t.run(t.exportAsOwner(), "import", t.at("/copy"))
	assert.Zero(t, o.status)
	assert.Equal(t, t.before.exported(), t.look("/copy").exported())
	t.wantQueueInOrder("/copy/data/queue")
}

// prepareOpenCopy creates paths as an application does at its first start.
func (t *trial) prepareOpenCopy() (before picture) {
	t.Helper()
	require.NoError(t, t.owner.EnsurePath(t.Context(), t.root+"/copy/data/secret"))
	require.NoError(t, t.owner.EnsurePath(t.Context(), t.root+"/copy/data/public"))
	return t.look("/copy")
}

func importOverOpenZnodes(t *trial) {
	export := t.exportAsOwner()
	before := t.prepareOpenCopy()
	o := t.run(export, "import", "--replace", t.at("/copy"))
	assert.Equal(t, 1, o.status)
	assert.Contains(t, o.stderr, "1 node (/data/secret)")
	assert.Contains(t, o.stderr, "setAcl")
	require.Equal(t, before, t.look("/copy"))

	t.asOwner("", "cli", t.server.Client, "setAcl", t.root+"/copy/data/secret", "auth::cdrwa") // as advised
	o = t.run(export, "import", "--replace", t.at("/copy"))
	t.wantSecretNamed(o)
	if t.anonymous {
		assert.Equal(t, before.paths(""), t.look("/copy").paths(""))
		return
	}
	assert.Contains(t, o.stderr, "the ACL of 1 node (/data/public) differs")
	want := t.readable().exported().without("/data/public")
	got := t.look("/copy").exported()
	assert.Equal(t, znode{Data: []byte("for all to read"), ACL: "world:anyone:cdrwa"}, got["/data/public"])
	assert.Equal(t, want, got.without("/data/public"))
}

// applyFile plans and applies a file to a copy that has drifted, and to which locks were added.
func applyFile(t *trial) {
	file := filepath.Join(t.TempDir(), "app.json")
	require.NoError(t, os.WriteFile(file, []byte(t.exportAsOwner()), 0o600))
	t.asOwner("", "import", file, t.server.Client+t.root+"/copy")
	t.asOwner("set /data/token other\ndelete /data/binary\ncreate -p /extra/child\n", "cli", t.server.Client+t.root+"/copy")
	takeLocks(t, t.owner, t.root+"/copy/locks", 2*time.Millisecond)
	drifted := t.look("/copy")

	plan := t.run("", "diff", "--values", t.at("/copy"), file)
	assert.Contains(t, plan.stdout, "-other\n+token\n")
	o := t.run("", "import", "--replace", "--prune", "--atomic", file, t.at("/copy"))
	t.wantSecretNamed(o)
	if t.anonymous {
		assert.Equal(t, 2, plan.status)
		assert.Equal(t, drifted, t.look("/copy"))
		return
	}
	assert.Equal(t, 1, plan.status)
	assert.Equal(t, "change /data/token\ndelete /extra/child\ndelete /extra\n", o.stdout)
	assert.Equal(t, t.before.exported(), t.look("/copy").exported())
	assert.Zero(t, t.run("", "diff", t.at("/copy"), file).status)
}

// wantWarningOfKinds checks what cp and mv say about containers and TTLs.
func (t *trial) wantWarningOfKinds(o outcome) {
	t.Helper()
	assert.Equal(t, t.server.isZooKeeper, strings.Contains(o.stderr, "does not tell the kind"))
}

// removeQuota lets mv move the part "data".
func (t *trial) removeQuota() {
	require.NoError(t, t.owner.Delete(t.Context(), "/zookeeper/quota"+t.root+"/app/data/queue/zookeeper_limits", client.AnyVersion))
}

func copyAll(t *trial) {
	if t.anonymous {
		o := t.shell("cp", "-r", t.path("/app"), t.path("/copy"))
		assert.Equal(t, 1, o.status)
		assert.Regexp(t, hiddenPublic+`.*digest:owner:PASSWORD`, o.stderr)
		assert.Empty(t, t.look("/copy"))
		return
	}
	o := t.shell("cp", "-r", t.path("/app"), t.path("/copy"))
	assert.Zero(t, o.status)
	assert.Contains(t, o.stderr, "/locks/held")
	t.wantWarningOfKinds(o)
	assert.Contains(t, o.stderr, fmt.Sprintf("the quota of 1 node (%s/app/data/queue) stays", t.root))
	assert.Equal(t, t.before, t.look("/copy"))
	t.wantUnchanged()
	t.wantQueueInOrder("/copy/data/queue")
}

func copyReadable(t *trial) {
	require.NoError(t, t.owner.Delete(t.Context(), t.root+"/app/data/public", client.AnyVersion))
	t.before = t.look("/app")
	o := t.shell("cp", "-r", t.path("/app"), t.path("/copy"))
	t.wantSecretNamed(o)
	assert.Equal(t, t.readable(), t.look("/copy"))
}

func moveData(t *trial) {
	data := t.look("/app/data")
	o := t.shell("mv", t.path("/app/data"), t.path("/moved"))
	assert.Equal(t, 1, o.status)
	assert.Contains(t, o.stderr, fmt.Sprintf("the quota of 1 node (%s/app/data/queue) would stay", t.root))
	t.removeQuota()
	o = t.shell("mv", t.path("/app/data"), t.path("/moved"))
	if t.anonymous {
		assert.Equal(t, 1, o.status)
		assert.Contains(t, o.stderr, "/data/secret: permission denied")
		o = t.shell("mv", t.path("/app/data/public"), t.path("/moved"))
		assert.Equal(t, 1, o.status)
		assert.Regexp(t, hiddenPublic, o.stderr)
		assert.Empty(t, t.look("/moved"))
		t.wantUnchanged()
		return
	}
	assert.Zero(t, o.status)
	t.wantWarningOfKinds(o)
	assert.Equal(t, data, t.look("/moved"))
	assert.Equal(t, t.before.without("/data"), t.look("/app"))
	t.wantQueueInOrder("/moved/queue")
}

func moveFrozen(t *trial) {
	o := t.shell("mv", t.path("/app/frozen"), t.path("/moved"))
	assert.Equal(t, 1, o.status)
	assert.Contains(t, o.stderr, "use cp -r and deleteall")
	assert.Empty(t, t.look("/moved"))
	t.wantUnchanged()
}

func protectAll(t *trial) {
	const acl = "world:anyone:ra," + ownerEntry
	o := t.shell("setAcl", "-R", t.path("/app"), acl)
	t.wantSecretNamed(o)
	want := picture{}
	for path, z := range t.before {
		refused := path == "/data/public" || strings.HasPrefix(path, "/data/secret")
		if !t.anonymous || !refused {
			z.ACL = acl
		}
		want[path] = z
	}
	assert.Equal(t, want, t.look("/app"))
}

func deleteAtOnce(t *trial) {
	t.wantAllOrNothingDeleted(t.shell("deleteall", t.path("/app")))
}

// deleteQuietPart leaves out the busy lock, so that ZooKeeper too needs only one transaction.
func deleteQuietPart(t *trial) {
	o := t.shell("deleteall", "-b", "1000", t.path("/app/data"))
	if t.anonymous {
		assert.Equal(t, 1, t.shell("deleteall", t.path("/app/data")).status, "without -b")
		assert.Equal(t, 1, o.status)
		assert.Contains(t, o.stderr, "permission denied")
		t.wantUnchanged()
		return
	}
	assert.Zero(t, o.status)
	assert.Equal(t, t.before.without("/data"), t.look("/app"))
}

func deleteInBatches(t *trial) {
	t.wantAllOrNothingDeleted(t.shell("deleteall", "-b", "3", t.path("/app")))
}

func (t *trial) wantAllOrNothingDeleted(o outcome) {
	t.Helper()
	if t.anonymous {
		assert.Equal(t, 1, o.status)
		assert.Contains(t, o.stderr, "permission denied")
		t.wantUnchanged()
	} else {
		assert.Zero(t, o.status)
		assert.Empty(t, t.look("/app"))
	}
}

// editReplaced lets a deployment replace the znode while the editor is open.
func editReplaced(t *trial) {
	name := "/app/" + strings.Repeat("long%3A", 50)
	_, err := t.owner.Create(t.Context(), t.root+name, []byte("old"), client.CreateOptions{})
	require.NoError(t, err)
	edit := func(script string) outcome {
		editor := filepath.Join(t.TempDir(), "editor")
		require.NoError(t, os.WriteFile(editor, []byte(script), 0o600))
		cmd := t.shellCommand("edit", t.path(name))
		cmd.Env = append(cmd.Env, "VISUAL=sh "+editor)
		return t.finish(cmd)
	}
	wantKept := func(o outcome, stored string) {
		assert.Equal(t, 1, o.status)
		file := regexp.MustCompile(`your text is in (\S+);`).FindStringSubmatch(o.stderr)
		require.NotNil(t, file)
		text, err := os.ReadFile(file[1])
		require.NoError(t, err)
		assert.Equal(t, "mine\n", string(text))
		assert.Equal(t, stored, string(t.look(name)[""].Data))
	}
	wantKept(edit(`echo mine >"$1"; exit 1`), "old")
	deploy := fmt.Sprintf("%s cli %s <<END\ndelete %s\ncreate %[3]s theirs\nEND\n", processes.Binary, t.server.Client, t.root+name)
	wantKept(edit(deploy+`echo mine >"$1"`), "theirs")
	assert.Zero(t, edit(`echo mine >"$1"`).status)
	assert.Equal(t, "mine", string(t.look(name)[""].Data))
}

func restoreSubtree(t *trial) {
	data := t.look("/app/data")
	backups := t.TempDir()
	t.asOwner("", "backup", "create", backups, t.server.Client)
	t.asOwner("", "cli", t.server.Client, "deleteall", t.root+"/app/data")
	t.login = superLogin
	o := t.run("", "backup", "restore", backups, t.address, "--path", t.root+"/app/data")
	got := t.look("/app/data")
	if t.anonymous {
		assert.Equal(t, 1, o.status)
		assert.Empty(t, got)
		return
	}
	assert.Zero(t, o.status)
	if t.restartsAt(writes[0]) { // a repeated raise leaves a gap in the numbers
		data, got = data.exported(), got.exported()
	}
	assert.Equal(t, data, got)
	t.wantQueueInOrder("/app/data/queue")
}
