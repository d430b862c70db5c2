package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// undoSite is a server, and the source from which undo reads its past.
type undoSite struct {
	*testing.T
	address, data string
	source        []string
}

func newUndoSite(t *testing.T) *undoSite {
	data := filepath.Join(t.TempDir(), "data")
	server, err := embedded.New(embedded.Options{Dir: data})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, server.Close()) })
	return &undoSite{T: t, address: server.Address(), data: data}
}

func forEachUndoSource(t *testing.T, test func(*undoSite)) {
	t.Run("cluster", func(t *testing.T) { test(newUndoSite(t)) })
	t.Run("directory", func(t *testing.T) {
		s := newUndoSite(t)
		s.source = []string{s.data}
		test(s)
	})
}

// sessions runs lines of the shell. Each argument has a session of its own, and semicolons between its lines.
func (s *undoSite) sessions(scripts ...string) (output string) {
	s.Helper()
	for _, script := range scripts {
		status, stdout, stderr := run(strings.ReplaceAll(script, ";", "\n")+"\n", "cli", "--strict", s.address)
		require.Zero(s, status, "%s: %s", script, stderr)
		output += stdout
	}
	return output
}

// content returns the tree, without the counters, which only rise.
func (s *undoSite) content() string {
	s.Helper()
	status, stdout, stderr := run("", "export", s.address)
	require.Zero(s, status, stderr)
	return regexp.MustCompile(`,"counter":\d+`).ReplaceAllString(stdout, "")
}

func (s *undoSite) undo(path string, flags ...string) (status int, output string) {
	args := append(append([]string{"--server", s.address, "undo", path}, s.source...), flags...)
	status, stdout, stderr := run("", args...)
	return status, stdout + stderr
}

func (s *undoSite) dial() *client.Client {
	zk, err := client.Dial(s.Context(), client.Options{Servers: []string{s.address}})
	require.NoError(s, err)
	s.Cleanup(func() { _ = zk.Close(s.Context()) })
	return zk
}

// fill creates children of a znode.
func (s *undoSite) fill(zk *client.Client, parent string, n int) {
	var ops client.Ops
	for i := range n {
		ops.Create(fmt.Sprintf("%s/n%d", parent, i), fmt.Append(nil, i), client.CreateOptions{})
	}
	_, err := zk.Multi(s.Context(), &ops)
	require.NoError(s, err)
}

var undoLine = regexp.MustCompile(`zabkeeper (undo .* --zxid 0x.*)`)

// follow runs the line that an undo has printed.
func (s *undoSite) follow(output string, flags ...string) (status int, _ string) {
	s.Helper()
	line := undoLine.FindStringSubmatch(output)
	require.NotNil(s, line, output)
	status, stdout, stderr := run("", append(strings.Fields(strings.ReplaceAll(line[1], `"`, "")), flags...)...)
	return status, stdout + stderr
}

// restore runs the restore that a refusal advises, without --dry-run.
func (s *undoSite) restore(refusal string) {
	s.Helper()
	_, advice, found := strings.Cut(refusal, "zabkeeper backup restore --dry-run")
	require.True(s, found, refusal)
	words := strings.Fields(strings.NewReplacer("DATA_DIR", s.data, `"`, "").Replace(advice))
	status, _, stderr := run("", append([]string{"backup", "restore"}, words...)...)
	require.Zero(s, status, "%s%s", advice, stderr)
}

const undoTree = "create -p /app/sub/a 1;create /app/sub/b 2;create /app/config blue;create /app/queue;create -s /app/queue/job- x"

func TestUndoTakesBackOneChangeOnce(t *testing.T) {
	for _, c := range []struct{ change, path, says string }{
		{"set /app/config green", "/app/config", "setData of /app/config at "},
		{"set /app green", "/app", "set /app\n"},
		{"addauth digest bob:pw;delete /app/config", "/app/config", "by digest:bob, session 0x"},
		{"delete /app/config", "/app", "create /app/config\n"},
		{"setAcl /app/config world:anyone:r", "/app/config", "setAcl /app/config\n"},
		{"create /app/new x", "/app/new", "delete /app/new\n"},
		{"create -p /new/deep/er x", "/new", "delete /new/deep/er\n"},
		{"create -s /app/queue/job- y", "/app/queue/job-0000000001", "delete /app/queue/job-0000000001\n"},
		{"deleteall /app", "/app", "deletion of 7 znodes"},
		{"deleteall -b 2 /app", "/app", "deletion of 7 znodes"},
		{"deleteall -b 1 /app/sub", "/app", "deletion of 3 znodes"},
	} {
		t.Run(c.change, func(t *testing.T) {
			forEachUndoSource(t, func(s *undoSite) {
				s.sessions(undoTree)
				before := s.content()
				s.sessions(c.change)
				run("", "set", "--server", s.address, "-v", "77", c.path, "refused")
				status, output := s.undo(c.path, "--yes")
				require.Zero(s, status, output)
				assert.Contains(s, output, c.says)
				assert.NotContains(s, output, "not undone")
				require.Equal(s, before, s.content())

				status, again := s.undo(c.path, "--yes")
				assert.Zero(s, status, again)
				assert.Contains(s, again, "already been undone")
				status, again = s.follow(output)
				assert.Zero(s, status, again)
				require.Equal(s, before, s.content())
			})
		})
	}
}

func TestUndoRefuses(t *testing.T) {
	for _, c := range []struct {
		sessions   []string
		path, says string
	}{
		{[]string{"deleteall /app/sub", "set /app/config green"}, "/app", "the write:  setData of /app/config"},
		{[]string{"deleteall /app/sub;setAcl /app/config world:anyone:r"}, "/app", "the write:  setACL of /app/config"},
		{[]string{"deleteall /app/sub", "delete /app/queue/job-0000000000"}, "/app", "the write:  delete of /app/queue/job-0000000000"},
		{[]string{"deleteall -b 2 /app/sub", "delete /app/config", "create /app/x;delete /app/x"}, "/app", "the change: deletion of 3 znodes"},
		{[]string{"deleteall /app/sub", "delete /app/config;delete /app/queue/job-0000000000"}, "/app", "the change: deletion of 3 znodes"},
		{[]string{"deleteall /app", "create /app;create -e /app/a;create -e /app/b;delete /app/a;delete /app/b"}, "/app", "the change: deletion of 7 znodes"},
		{[]string{"set /app green", "create /app/x;delete /app/x;create /app/y"}, "/app", "later write"},
		{[]string{"deleteall /app", "create /app"}, "/app", "the change: deletion of 7 znodes"},
		{[]string{"set /app/config green"}, "/app", "zabkeeper undo /app/config"},
		{[]string{"create -e /app/owner"}, "/app/owner", "ephemeral"},
		{[]string{"create -e /app/owner;delete /app/owner"}, "/app", "only ephemeral znodes"},
		{nil, "/absent", "never changed"},
		{nil, "/zookeeper/quota", "belongs to the servers"},
		{[]string{"delete /app/config"}, "/", "is a variable not set?"},
	} {
		t.Run(c.says, func(t *testing.T) {
			forEachUndoSource(t, func(s *undoSite) {
				s.sessions(append([]string{undoTree}, c.sessions...)...)
				before := s.content()
				status, output := s.undo(c.path, "--yes")
				assert.NotZero(s, status)
				assert.Contains(s, output, c.says)
				assert.Equal(s, before, s.content())
			})
		})
	}
}

func TestUndoOfADeleteAllInBatches(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree)
		zk := s.dial()
		s.fill(zk, "/app/sub", 5000)
		before := s.content()
		_, err := zk.Create(s.Context(), "/app/sub/owner", nil, client.CreateOptions{Mode: client.ModeEphemeral})
		require.NoError(s, err)
		s.sessions("deleteall -b 1000 /app/sub")
		deleted := s.content()

		status, output := s.undo("/app")
		require.Equal(s, 1, status, "there is no terminal")
		require.Equal(s, deleted, s.content())
		assert.Contains(s, output, "cannot come back, because it is ephemeral: /app/sub/owner\n")
		assert.Less(s, strings.Count(output, "\n"), 24, output)

		status, output = s.follow(output)
		require.Zero(s, status, output)
		require.Equal(s, before, s.content())

		s.sessions("deleteall -b 1000 /app/sub")
		_, output = s.undo("/app", "--dry-run")
		s.sessions("create /app/sub theirs")
		theirs := s.content()
		status, output = s.follow(output)
		assert.Equal(s, 1, status, output)
		require.Equal(s, theirs, s.content())
	})
}

func TestUndoRefusesDeletionsAroundAnotherWrite(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree)
		zk := s.dial()
		require.NoError(s, zk.Delete(s.Context(), "/app/sub/a", client.AnyVersion))
		s.sessions("set /app/sub/b theirs")
		between := s.content()
		for _, path := range []string{"/app/sub/b", "/app/sub"} {
			require.NoError(s, zk.Delete(s.Context(), path, client.AnyVersion))
		}
		status, output := s.undo("/app/sub", "--yes")
		require.Equal(s, 1, status, output)
		status, output = s.follow(output, "--yes")
		require.Zero(s, status, output)
		assert.Contains(s, output, "not undone: what this session has deleted before")
		assert.Equal(s, between, s.content())
	})
}

func TestUndoOfAPartNamesTheRest(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree)
		_, err := s.dial().Multi(s.Context(), new(client.Ops).Set("/app/config", []byte("green"), -1).Set("/app/sub/a", []byte("new"), -1))
		require.NoError(s, err)
		status, output := s.undo("/app/config", "--yes")
		require.Zero(s, status, output)
		assert.Contains(s, output, "also changed, and not undone: /app/sub/a\n")
		assert.Equal(s, "blue\nnew\n", s.sessions("get /app/config;get /app/sub/a"))

		// An undo of the parent must not delete what an undo has brought back.
		s.sessions("delete /app/sub/a", "deleteall /app/sub")
		status, output = s.undo("/app/sub/a", "--yes")
		require.Zero(s, status, output)
		status, output = s.undo("/app/sub", "--yes")
		assert.Equal(s, 1, status, output)
		assert.Equal(s, "new\n", s.sessions("get /app/sub/a"))
	})
}

func TestUndoOfAnImportLeadsToARestore(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree, "create -e /app/sub/lock;delete /app/sub/lock", "set /app/sub/b wanted")
		before := s.content()
		_, stat, err := s.dial().Get(s.Context(), "/app/sub/b")
		require.NoError(s, err)
		const export = `{"export":"begin"}
{"path":"/"}
{"path":"/a","text":"new"}
{"path":"/c","text":"new"}
{"export":"end"}
`
		status, _, stderr := run(export, "import", "--replace", "--prune", s.address+"/app/sub")
		require.Zero(s, status, stderr)
		imported := s.content()

		status, refusal := s.undo("/app/sub", "--yes")
		require.Equal(s, 1, status, refusal)
		require.Equal(s, imported, s.content())
		assert.Contains(s, refusal, "has changed several znodes below /app/sub")
		assert.NotContains(s, refusal, "zabkeeper undo", "that would take back only a part")

		s.restore(strings.ReplaceAll(refusal, "--at TIME", fmt.Sprintf("--at %#x", stat.Mzxid)))
		assert.Equal(s, before, s.content())
	})
}

func TestUndoAdvisesARestoreOfTheSameCluster(t *testing.T) {
	const elsewhere = "127.0.0.1:1"
	for _, chroot := range []string{"", "/app"} {
		for _, way := range []string{"variable", "flag before", "flag after", "profile"} {
			t.Run(way+" with chroot "+strconv.Quote(chroot), func(t *testing.T) {
				s := newUndoSite(t)
				s.sessions(undoTree)
				before := s.content()
				s.sessions("deleteall /app/sub", "create /app/sub")

				args := []string{"undo", strings.TrimPrefix("/app/sub", chroot), "--yes"}
				t.Setenv("ZABKEEPER_SERVERS", elsewhere)
				switch address := s.address + chroot; way {
				case "variable":
					t.Setenv("ZABKEEPER_SERVERS", address)
				case "flag before":
					args = append([]string{"--server", address}, args...)
				case "flag after":
					args = append(args, "--server", address)
				case "profile":
					home := t.TempDir()
					t.Setenv("XDG_CONFIG_HOME", home)
					entry := []byte("staging.servers = '" + address + "'")
					require.NoError(t, os.Mkdir(filepath.Join(home, "zabkeeper"), 0o700))
					require.NoError(t, os.WriteFile(filepath.Join(home, "zabkeeper", "clusters.toml"), entry, 0o600))
					args = append(args, "--cluster", "staging")
				}
				status, _, refusal := run("", args...)
				require.Equal(s, 1, status, refusal)
				s.restore(refusal)
				assert.Equal(s, before, s.content())
			})
		}
	}
}

func TestUndoNamesADeleteAllBeforeAWriteOfSeveralZnodes(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree, "deleteall /app/sub")
		_, err := s.dial().Multi(s.Context(), new(client.Ops).Set("/app/config", []byte("green"), -1).Set("/app/queue", []byte("new"), -1))
		require.NoError(s, err)
		status, refusal := s.undo("/app", "--yes")
		require.Equal(s, 1, status, refusal)
		assert.Contains(s, refusal, "the change: deletion of 3 znodes")
		assert.Contains(s, refusal, "--path /app --at 0x")
		assert.NotContains(s, refusal, "zabkeeper undo", "that would take back only a part of the multi")
	})
}

func TestUndoKeepsTheOnlyCopyAfterAMove(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree)
		before := s.content()
		s.sessions("mv /app/sub /app/new")
		moved := s.content()
		status, refusal := s.undo("/app/new", "--yes")
		require.Equal(s, 1, status, refusal)
		require.Equal(s, moved, s.content())

		status, output := s.follow(refusal, "--yes")
		require.Zero(s, status, output)
		status, output = s.undo("/app/new", "--yes")
		require.Zero(s, status, output)
		assert.Equal(s, before, s.content())
	})
}

func TestUndoOfADeleteAfterTheReleaseOfALock(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree)
		before := s.content()
		s.sessions("create -e /app/a;create -e /app/b;delete /app/a;delete /app/b", "delete /app/config")
		status, output := s.undo("/app", "--yes")
		require.Zero(s, status, output)
		assert.Equal(s, before, s.content())
	})
}

func TestUndoObeysAChroot(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree, "create /config outside", "set /app/config green", "set /config changed")
		inside := *s
		inside.address += "/app"
		_, output := inside.undo("/config", "--dry-run")
		assert.NotContains(s, strings.ReplaceAll(output, inside.address, ""), "/app")
		status, output := s.follow(output)
		require.Zero(s, status, output)
		assert.Equal(s, "blue\nchanged\n", s.sessions("get /app/config;get /config"))
	})
}

func TestUndoJudgesByTheLiveTree(t *testing.T) {
	for _, later := range []string{"set /app/config blue", "setAcl /app/config world:anyone:ra", "delete /app/config",
		"create /app/x;delete /app/x", "create /app/sub"} {
		s := newUndoSite(t)
		s.sessions(undoTree, "deleteall /app/sub")
		s.source = []string{t.TempDir()}
		require.NoError(t, os.CopyFS(s.source[0], os.DirFS(s.data)))
		s.sessions(later)
		before := s.content()
		status, output := s.undo("/app", "--yes")
		assert.Equal(t, 1, status, later)
		assert.Contains(t, output, "was written later", later)
		assert.Equal(t, before, s.content(), later)

		other := newUndoSite(t)
		other.source = s.source
		_, output = other.undo("/app/sub", "--yes")
		assert.Contains(t, output, "another cluster")
	}
}

func TestBackupShowTakesATimeAndAPath(t *testing.T) {
	s := newUndoSite(t)
	s.sessions(undoTree, "create /app/config2", "set /app/config green", "delete /app/config")
	_, history, _ := run("", "history", "--long", s.data)
	created := regexp.MustCompile(`(?m)^create.*path="/app/config2" at=(\S+) zxid=(\S+)`).FindStringSubmatch(history)
	require.NotNil(t, created, history)
	status, stdout, stderr := run("", "backup", "show", "--path", "/app/config", "--at", created[2], s.data)
	require.Zero(t, status, stderr)
	assert.Regexp(t, `^\{"path":"/app/config".*"data":"Ymx1ZQ==".*\}\n$`, stdout)

	status, stdout, stderr = run("", "backup", "show", "--path", "/app/sub", "--at", created[1], s.data)
	require.Zero(t, status, stderr)
	assert.Equal(t, 3, strings.Count(stdout, "\n"), stdout)

	status, _, stderr = run("", "backup", "show", "--path", "/app/config", s.data)
	assert.Equal(t, 1, status)
	assert.Contains(t, stderr, "/app/config did not exist")
}
