package subtrees

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// writer is a command that writes. Its function checks what was deleted and who has access,
// however far the command has come, and reports whether the command has claimed success.
type writer struct {
	name          string
	run           func(*trial) (succeeded bool)
	anonymous     bool
	onPage        bool // it has no process that could get a signal
	onlyZabkeeper bool
}

var writers = []writer{
	{name: "import", run: tryImport},
	{name: "import without a login", run: tryImport, anonymous: true},
	{name: "cp", run: tryCopy},
	{name: "cp without a login", run: tryCopy, anonymous: true},
	{name: "mv", run: tryMove},
	{name: "setAcl", run: trySetACL},
	{name: "deleteall", run: func(t *trial) bool { return tryDeletion(t) }},
	{name: "deleteall in batches", run: func(t *trial) bool { return tryDeletion(t, "-b", "5") }},
	{name: "edit", run: tryEdit},
	{name: "backup restore", run: tryRestore, onlyZabkeeper: true},
	{name: "undo", run: tryUndo, onlyZabkeeper: true},
	{name: "page imports", run: tryImportOnPage, anonymous: true, onPage: true},
	{name: "page deletes", run: tryDeletionOnPage, onPage: true},
}

func TestMishaps(t *testing.T) { writeWithMishaps(t, false) }

func TestMishapsOnZooKeeper(t *testing.T) { writeWithMishaps(t, true) }

func writeWithMishaps(t *testing.T, onZooKeeper bool) {
	s := startServer(t, onZooKeeper)
	trials := 0
	for _, w := range writers {
		if w.onlyZabkeeper && onZooKeeper {
			continue
		}
		begin := func(t *testing.T) *trial {
			trials++
			return newTrial(t, s, condition{anonymous: w.anonymous}, trials)
		}
		t.Run(w.name, func(t *testing.T) { w.meetMishaps(t, begin) })
	}
}

func (w writer) meetMishaps(t *testing.T, begin func(*testing.T) *trial) {
	t.Run("too few rights", func(t *testing.T) {
		tr := begin(t)
		tr.login = "digest:another:user"
		tr.anonymous = w.anonymous || w.onPage
		_, err := tr.owner.SetACL(t.Context(), tr.root, append(client.ReadACL(), client.CreatorACL()...), client.AnyVersion)
		require.NoError(t, err)
		assert.False(t, w.run(tr))
		assert.Equal(t, tr.before.paths(""), tr.look("/app").paths(""))
	})
	w.atEachWrite(t, "a lost answer", begin, func(*trial, int) bool { return true })
	if !w.onPage {
		w.atEachWrite(t, "a signal", begin, sendSignal)
	}
}

func sendSignal(t *trial, nth int) (cuts bool) {
	signals := []os.Signal{syscall.SIGHUP, syscall.SIGTERM, os.Interrupt}
	if assert.Eventually(t, func() bool { return t.process.Load() != nil }, time.Minute, time.Millisecond) {
		assert.NoError(t, t.process.Load().Signal(signals[nth%len(signals)]))
	}
	return false
}

// atEachWrite lets a mishap happen at the command's first write, then in a new trial at the second
// one, and so on. With -short, it doubles that number instead.
func (w writer) atEachWrite(t *testing.T, name string, begin func(*testing.T) *trial, mishap func(*trial, int) (cuts bool)) {
	changes := []wire.OpCode{wire.OpMulti, wire.OpSetACL, wire.OpSetData, wire.OpDeleteRecursive}
	for nth := 1; ; nth++ {
		if testing.Short() && nth > 2 {
			nth = 2 * (nth - 1)
		}
		var seen atomic.Int64
		t.Run(fmt.Sprintf("%s at write %d", name, nth), func(t *testing.T) {
			tr := begin(t)
			tr.address = link{
				delay: time.Millisecond,
				cuts: func(op wire.OpCode) bool {
					return slices.Contains(changes, op) && seen.Add(1) == int64(nth) && mishap(tr, nth)
				},
				afterCut: func() {},
			}.listen(t, tr.server.Client)
			succeeded := w.run(tr)
			require.Positive(t, seen.Load())
			assert.True(t, succeeded || seen.Load() >= int64(nth), "it has failed without a mishap")
		})
		if seen.Load() < int64(nth) {
			return
		}
	}
}

// settled returns a subtree that a write in flight has not changed while it was read.
func (t *trial) settled(path string) picture {
	for {
		if p := t.look(path).exported(); assert.ObjectsAreEqual(p, t.look(path).exported()) {
			return p
		}
	}
}

// wantCopy checks that each copied znode has the data and the ACL of its original.
func (t *trial) wantCopy(original string, complete bool) {
	t.Helper()
	t.wantUnchanged()
	want, got := t.settled(original), t.settled("/copy")
	assert.Subset(t, want, got)
	if complete {
		assert.Equal(t, want, got)
	}
}

// wantDataDeleted checks that only znodes of "data" are missing, and that no ACL has changed.
func (t *trial) wantDataDeleted(complete bool) {
	t.Helper()
	want, got := t.before.exported(), t.settled("/app")
	assert.Subset(t, want, got)
	if !complete {
		got = got.without("/data")
	}
	assert.Equal(t, want.without("/data"), got)
}

func tryImport(t *trial) bool {
	export := t.exportAsOwner()
	o := t.run(export, "import", t.at("/copy"))
	if endedBySignal := o.status < 0; endedBySignal && !t.anonymous {
		// The login's temporary entries stay, so that the same command can finish the job.
		assert.Contains(t, o.stderr, "run the import again with the same login")
		t.settled("/copy")
		assert.Zero(t, t.run(export, "import", t.server.Client+t.root+"/copy").status)
		t.wantCopy("/app", true)
		return false
	}
	t.wantCopy("/app", o.status == 0)
	return o.status == 0
}

func tryCopy(t *trial) bool {
	from := "/app"
	if t.anonymous {
		from = "/app/frozen"
	}
	succeeded := t.shell("cp", "-r", t.path(from), t.path("/copy")).status == 0
	t.wantCopy(from, succeeded)
	return succeeded
}

func tryMove(t *trial) bool {
	before := t.settled("")
	moved := picture{}
	for path, z := range before {
		moved[strings.Replace(path, "/app/data", "/moved", 1)] = z
	}
	t.removeQuota()
	succeeded := t.shell("mv", t.path("/app/data"), t.path("/moved")).status == 0
	if got := t.settled(""); succeeded || !assert.ObjectsAreEqual(before, got) {
		assert.Equal(t, moved, got)
	}
	return succeeded
}

func trySetACL(t *trial) bool {
	succeeded := t.shell("setAcl", "-R", t.path("/app/data"), ownerEntry).status == 0
	got := t.settled("/app")
	for path, want := range t.before.exported() {
		if strings.HasPrefix(path, "/data") && (succeeded || got[path].ACL != want.ACL) {
			want.ACL = ownerEntry
		}
		assert.Equal(t, want, got[path], path)
	}
	return succeeded
}

func tryDeletion(t *trial, flags ...string) bool {
	succeeded := t.shell(append([]string{"deleteall", t.path("/app/data")}, flags...)...).status == 0
	t.wantDataDeleted(succeeded)
	return succeeded
}

func tryEdit(t *trial) bool {
	cmd := t.shellCommand("edit", t.path("/app/data/public"))
	cmd.Env = append(cmd.Env, "VISUAL=echo mine >")
	succeeded := t.finish(cmd).status == 0
	want, got := t.before.exported(), t.settled("/app")
	if succeeded || !assert.ObjectsAreEqual(want, got) {
		want["/data/public"] = znode{Data: []byte("mine"), ACL: want["/data/public"].ACL}
	}
	assert.Equal(t, want, got)
	return succeeded
}

func tryUndo(t *trial) bool {
	if t.login == ownerLogin {
		t.asOwner("", "cli", t.server.Client, "deleteall", t.root+"/app/data")
		t.login = superLogin
	}
	parent, _, err := t.owner.Exists(t.Context(), t.root+"/app")
	require.NoError(t, err)
	succeeded := t.run("", "undo", "--yes", "--zxid", fmt.Sprintf("%#x", parent.Pzxid), "--server", t.address, t.root+"/app/data").status == 0
	t.wantDataDeleted(false)
	if succeeded {
		assert.Equal(t, t.before.exported(), t.settled("/app"))
	}
	return succeeded
}

func tryRestore(t *trial) bool {
	backups := t.TempDir()
	t.asOwner("", "backup", "create", backups, t.server.Client)
	if t.login == ownerLogin {
		t.asOwner("", "cli", t.server.Client, "deleteall", t.root+"/app/data")
		t.login = superLogin
	}
	succeeded := t.run("", "backup", "restore", backups, t.address, "--path", t.root+"/app/data").status == 0
	t.wantDataDeleted(false)
	if succeeded {
		assert.Equal(t, t.before.exported(), t.settled("/app"))
	}
	return succeeded
}

func tryImportOnPage(t *trial) bool {
	route, export := "PUT subtree?path="+t.root+"/copy", t.exportAsOwner()
	var plan struct{ Digest string }
	t.ask(route, export, &plan)
	succeeded := t.ask(route+"&apply="+plan.Digest, export, new(any)) == http.StatusOK
	t.wantCopy("/app", succeeded)
	return succeeded
}

func tryDeletionOnPage(t *trial) bool {
	var plan struct{ Digest string }
	t.ask("GET deletion?path="+t.root+"/app/data", "", &plan)
	succeeded := t.ask("DELETE subtree?path="+t.root+"/app/data&digest="+plan.Digest, "", new(any)) == http.StatusOK
	t.wantDataDeleted(succeeded)
	return succeeded
}

func TestTemporaryLoginIsRefused(t *testing.T) {
	c := processes.NewWith(t, 1, "digest_enabled = false\n")
	tr := &trial{T: t, anonymous: true, address: c.Servers[0].Client}
	o := tr.run(`{"path":"/","acl":["world:anyone:r"]} {"path":"/child","acl":["world:anyone:r"]}`, "import", tr.at("/copy"))
	assert.Equal(t, 1, o.status)
	assert.Regexp(t, "did not accept a temporary one.*--auth", o.stderr)
	assert.NotContains(t, tr.shell("ls", "/").stdout, "copy")
}
