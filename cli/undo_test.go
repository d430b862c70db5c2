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

	"github.com/zabkeeper/zabkeeper/backup"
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

// follow runs the line with --zxid that an undo has printed.
func (s *undoSite) follow(output string, flags ...string) (status int, _ string) {
	s.Helper()
	line := undoLine.FindStringSubmatch(output)
	require.NotNil(s, line, output)
	return runPrinted(line[1], flags...)
}

func runPrinted(line string, flags ...string) (status int, output string) {
	status, stdout, stderr := run("", append(strings.Fields(strings.ReplaceAll(line, `"`, "")), flags...)...)
	return status, stdout + stderr
}

// pick runs the line of a row of the list, with --yes.
func (s *undoSite) pick(list string, row int, flags ...string) (output string) {
	s.Helper()
	lines := regexp.MustCompile(`zabkeeper (undo .* --at 0x.*)`).FindAllStringSubmatch(list, -1)
	require.GreaterOrEqual(s, len(lines), row, list)
	require.NotContains(s, lines[row-1][1], "--yes")
	status, output := runPrinted(lines[row-1][1], append(flags, "--yes")...)
	require.Zero(s, status, output)
	return output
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
		{"deleteall -b 1 /app/sub", "/app", "the change before it stays: "},
		{"deleteall /app/sub;deleteall /app/queue;deleteall /app/config", "/app", "deletion of 6 znodes"},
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
		{[]string{"deleteall /app/sub", "set /app/config green"}, "/app", "3 deleted: /app/sub, ..."},
		{[]string{"deleteall /app/sub;setAcl /app/config world:anyone:r"}, "/app", "nor one write of the path itself"},
		{[]string{"deleteall /app/sub", "delete /app/queue/job-0000000000"}, "/app", "another deletion in the minute before"},
		{[]string{"deleteall /app", "create /app;create -e /app/a;delete /app/a"}, "/app", "7 deleted: /app, ..."},
		{[]string{"delete /app/config;create /app/config bad"}, "/app/config", "is not the only change"},
		{[]string{"set /app/config bad", "set /app/config bad"}, "/app/config", "would write nothing"},
		{[]string{"create -p /new/deep"}, "/new/deep", "has also written elsewhere"},
		{[]string{"mv /app/sub /app/new"}, "/app/new", "the only copy"},
		{[]string{"create -e /app/owner"}, "/app/owner", "ephemeral"},
		{nil, "/absent", "found no change"},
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

		status, output := s.undo("/app/sub")
		require.Equal(s, 1, status, "there is no terminal")
		require.Equal(s, deleted, s.content())
		assert.Contains(s, output, "cannot come back, because it is ephemeral: /app/sub/owner\n")
		assert.Contains(s, output, "create 4993 more")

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

func TestUndoWithAZxidTakesBackOnlyThatChange(t *testing.T) {
	for _, lines := range [][2]string{{"deleteall /app/sub", "deleteall /app/queue"}, {"set /app/config green", "set /app new"}} {
		s := newUndoSite(t)
		s.sessions(undoTree, lines[0]+";"+lines[1])
		_, stat, err := s.dial().Get(t.Context(), "/app")
		require.NoError(t, err)
		status, output := s.undo("/app", "--yes", "--zxid", fmt.Sprintf("%#x", max(stat.Mzxid, stat.Pzxid)))
		require.Zero(t, status, output)

		want := newUndoSite(t)
		want.sessions(undoTree, lines[0])
		assert.Equal(t, want.content(), s.content())
	}
}

func TestUndoAtAMoment(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree, "setAcl /app/queue world:anyone:cdrwa")
		before := s.content()
		_, stat, err := s.dial().Get(s.Context(), "/app/queue/job-0000000000")
		require.NoError(s, err)
		at := fmt.Sprintf("%#x", stat.Czxid)
		s.sessions("set /app/config secret;create /app/new x;setAcl /app/sub world:anyone:rcd;mv /app/sub/a /moved")
		after := s.content()

		for moment, says := range map[string]string{"": "is a variable not set?", "0x1": "no transaction 0x1", "0x7fffffffff": "no transaction",
			"1000d": "too early", "2999-01-01 00:00:00Z": "in the future"} {
			status, output := s.undo("/app", "--yes", "--at", moment)
			assert.NotZero(s, status, moment)
			assert.Contains(s, output, says)
		}
		status, plan := s.undo("/app", "--at", at)
		assert.Equal(s, 1, status, "there is no terminal")
		require.Equal(s, after, s.content())
		assert.NotContains(s, plan, "secret\"")
		for _, line := range []string{"delete /app/new\n", "setAcl /app/sub\n  widens the ACL by world:anyone:wa\n", "not undone: /moved (create)\n"} {
			assert.Contains(s, plan, line)
		}

		status, output := s.undo("/app", "--at", at, "--values", "--yes")
		require.Zero(s, status, output)
		assert.Contains(s, output, "set /app/config\n  now:  \"secret\"\n  then: \"blue\"\n")
		s.sessions("delete /moved")
		assert.Equal(s, before, s.content())

		status, list := s.undo("/app", "--yes")
		require.Equal(s, 1, status, "that must not take back the undo")
		s.pick(list, 1)
		s.sessions("create /moved 1")
		assert.Equal(s, after, s.content())
	})
}

func TestUndoOfOnlyTheMissingKeepsTheRest(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree, "create -s /app/queue/job- y;delete /app/queue/job-0000000000")
		s.sessions("deleteall /app", "create -p /app/config default;create /app/queue;create /app/new 1")
		_, list := s.undo("/app", "--only-missing")
		row := regexp.MustCompile(`(?m)^ (\d)  .*7 deleted`).FindStringSubmatch(list)
		require.NotNil(s, row, list)
		n, _ := strconv.Atoi(row[1])
		assert.Contains(s, s.pick(list, n), "keep /app/config\n")
		assert.Equal(s, "default\n1\n1\ny\n", s.sessions("get /app/config;get /app/new;get /app/sub/a;get /app/queue/job-0000000001"))
		s.sessions("create -s /app/queue/job- z") // its number must be free
	})
}

func TestUndoWithoutWritesNamesWhatStaysDifferent(t *testing.T) {
	s := newUndoSite(t)
	s.sessions(undoTree, "delete /app/config", "create /app/config default")
	_, list := s.undo("/app", "--only-missing")
	output := s.pick(list, 2)
	assert.Contains(t, output, "keep /app/config\nthere is nothing to undo, except for 1 znode that must be kept\n")
	assert.Contains(t, s.pick(list, 2, "-o", "json"), `"kept":1`)
}

func TestUndoDoesNotCrossARestore(t *testing.T) {
	s := newUndoSite(t)
	s.sessions(undoTree)
	_, stat, err := s.dial().Get(t.Context(), "/app/config")
	require.NoError(t, err)
	backups := t.TempDir()
	mustSucceed(t, "", "backup create "+backups+" "+s.address)
	s.sessions("set /app/config green")
	mustSucceed(t, "", "backup restore --replace --wait 0s "+backups+" "+s.address)
	for _, flags := range [][]string{{"--yes"}, {"--yes", "--at", fmt.Sprintf("%#x", stat.Mzxid)}} {
		status, output := s.undo("/app", flags...)
		assert.Equal(t, 1, status, output)
		assert.Contains(t, output, "has replaced the tree")
	}
}

func TestUndoOfAPartNamesTheRest(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree)
		_, err := s.dial().Multi(s.Context(), new(client.Ops).Set("/app/config", []byte("green"), -1).Set("/app/sub/a", []byte("new"), -1))
		require.NoError(s, err)
		status, output := s.undo("/app/config", "--yes")
		require.Zero(s, status, output)
		assert.Contains(s, output, "also changed, and not undone: /app/sub/a (setData)\n")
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

func TestUndoOfAnImport(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree, "create -e /app/sub/lock;delete /app/sub/lock", "set /app/sub/b wanted")
		before := s.content()
		const export = `{"export":"begin"}
{"path":"/"}
{"path":"/a","text":"new"}
{"path":"/c","text":"new"}
{"export":"end"}
`
		status, _, stderr := run(export, "import", "--replace", "--prune", "--atomic", s.address+"/app/sub")
		require.Zero(s, status, stderr)
		imported := s.content()

		status, refusal := s.undo("/app/sub", "--yes")
		require.Equal(s, 1, status, refusal)
		require.Equal(s, imported, s.content())
		s.pick(refusal, 1)
		assert.Equal(s, before, s.content())
	})
}

func TestUndoPrintsLinesForTheSameCluster(t *testing.T) {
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
				s.sessions(strings.Repeat("set /app/sub x;", backup.ListedMax) + "create /app/sub/theirs")
				status, list, refusal := run("", args...)
				require.Equal(s, 1, status, refusal)
				status, history := runPrinted(regexp.MustCompile(`zabkeeper (history .*)`).FindStringSubmatch(list)[1])
				assert.Zero(s, status, history)
				assert.Contains(s, history, "/sub/theirs")
				s.pick(list, backup.ListedMax)
				assert.Equal(s, before, s.content())
			})
		}
	}
}

func TestUndoKeepsTheOnlyCopyAfterAMove(t *testing.T) {
	forEachUndoSource(t, func(s *undoSite) {
		s.sessions(undoTree)
		before := s.content()
		s.sessions("mv /app/sub /app/new")
		status, output := s.undo("/app/sub", "--yes")
		require.Zero(s, status, output)
		both := s.content()
		status, refusal := s.undo("/app/new", "--yes")
		require.Equal(s, 1, status, refusal)
		require.Equal(s, both, s.content())
		assert.Contains(s, s.pick(refusal, 1), "this may delete the only copy")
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
