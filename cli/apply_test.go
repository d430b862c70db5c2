package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

// site is a server to which tests apply files.
type site struct {
	*testing.T
	address string
	zk      *client.Client
}

func newSite(t *testing.T, address string) site {
	zk, err := client.Dial(t.Context(), client.Options{Servers: []string{address}})
	require.NoError(t, err)
	t.Cleanup(func() { zk.Close(context.Background()) })
	return site{t, address, zk}
}

// want runs a command line with this input, checks its status, and returns what it has printed.
func (s site) want(status int, input string, args ...string) (stdout, stderr string) {
	s.Helper()
	got, stdout, stderr := run(input, append([]string{"--server", s.address}, args...)...)
	require.Equal(s, status, got, "%s: %.2000s", args, stderr)
	return stdout, stderr
}

func (s site) file(text string) string {
	name := filepath.Join(s.TempDir(), "app.json")
	require.NoError(s, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func (s site) export(path string) string {
	s.Helper()
	text, _ := s.want(0, "", "export", path)
	return text
}

func (s site) data(path string) string {
	s.Helper()
	data, _, err := s.zk.Get(s.Context(), path)
	require.NoError(s, err)
	return string(data)
}

// refuses checks that an import fails, and leaves the tree as it was.
func (s site) refuses(want, input string, args ...string) {
	s.Helper()
	_, before, _ := run("", "export", s.address)
	status, stdout, stderr := run(input, append([]string{"import", "--server", s.address}, args...)...)
	require.NotZero(s, status, want)
	require.Contains(s, stderr, want)
	require.Empty(s, stdout)
	_, after, _ := run("", "export", s.address)
	require.Equal(s, before, after, want)
}

func settingsOf(host, port string) string {
	return fmt.Sprintf("{\"path\":\"/\"}\n{\"path\":\"/host\",\"text\":%q}\n{\"path\":\"/port\",\"text\":%q}\n", host, port)
}

func enclosed(lines string) string { return exportOf("/", lines) }

func exportOf(origin, lines string) string {
	return subtree.FirstLineOf(origin) + "\n" + lines + subtree.LastLine + "\n"
}

// tooMuchForOneTransaction returns 12 lines.
func tooMuchForOneTransaction() (lines string) {
	for i := range 12 {
		lines += fmt.Sprintf(`{"path":"/large%d","text":"%0100000d"}`+"\n", i, i)
	}
	return lines
}

func TestAMistakeInTheInputChangesNothing(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, settingsOf("db1", "5432"), "import", "/db")
	_, err := s.zk.Create(t.Context(), "/db/lock", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	for mistake, want := range map[string]string{
		`{"path":"/a" "text":"x"}`:                                    "invalid character",
		`{"path":"/a","text":"x"` + "\n" + `{"path":"/b"}`:            "invalid character",
		`{"path":"/a","text":"x`:                                      "in the middle",
		`{"path":"/a","txet":"x"}`:                                    "unknown field",
		`{"path":"a"}`:                                                "begins with a slash",
		`{"path":"/a/"}`:                                              "valid path",
		`null`:                                                        "valid path",
		`{"path":"/none/a"}`:                                          `{"path":"/none"}`,
		`{"path":"/late/a"} {"path":"/late"}`:                         `{"path":"/late"}`,
		`{"path":"/lock/a"}`:                                          "ephemeral nodes cannot have children",
		`{"path":"/a","text":"x","bytes":"eA=="}`:                     "both",
		`{"path":"/a","counter":-1}`:                                  "between 0 and",
		`{"path":"/host","acl":["world"]}`:                            "SCHEME:ID:PERMS",
		`{"path":"/a","acl":["none:x:r"]}`:                            "invalid ACL",
		`{"path":"/a","acl":["digest:bob:x:cdrwa"]}`:                  "--accept-hidden-digests",
		`{"path":"/a","text":"` + strings.Repeat("x", 1<<20) + `"}`:   "larger than a server accepts",
		subtree.LastLine:                                              "keep both lines",
		subtree.FirstLine + subtree.FirstLine:                         "incomplete",
		subtree.FirstLine + subtree.LastLine + `{"path":"/too-late"}`: "move it before",
	} {
		for line, more := range map[int]string{5: "", 17: tooMuchForOneTransaction()} {
			file := s.file(settingsOf("db2", "6432") + more + "\n" + mistake)
			s.refuses(want, "", "--replace", file, "/db")
			_, stderr := s.want(1, "", "import", file, "/db")
			require.Contains(t, stderr, fmt.Sprintf("nothing was changed: line %d of the input", line))
		}
	}
}

func TestReadersNeverSeeHalfOfAnImport(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	var between strings.Builder // more than a batch
	for i := range 300 {
		fmt.Fprintf(&between, `{"path":"/n%d","text":"VALUE"}`+"\n", i)
	}
	file := `{"path":"/"} {"path":"/host","text":"VALUE"}` + between.String() + `{"path":"/port","text":"VALUE"}`
	s.want(0, file, "import", "/db")
	var done atomic.Bool
	var reader sync.WaitGroup
	defer reader.Wait()
	defer done.Store(true)
	reader.Go(func() {
		for !done.Load() {
			pair, err := s.zk.MultiRead(t.Context(), new(client.Reads).Get("/db/host").Get("/db/port"))
			if !assert.NoError(t, err) || !assert.Equal(t, pair[0].Data, pair[1].Data) {
				return
			}
		}
	})
	for i := range 100 {
		s.want(0, strings.ReplaceAll(file, "VALUE", fmt.Sprint(i)), "import", "--replace", "/db")
	}
	require.Equal(t, "99", s.data("/db/port"))
}

func TestAConcurrentChangeFailsTheWholeImport(t *testing.T) {
	for _, changed := range []string{"/db/port", "/db/user", "/db/old"} { // to change, to keep, and to delete
		server, address := newServer(t)
		s := newSite(t, address)
		const user = `{"path":"/user","text":"app"}`
		s.want(0, settingsOf("db1", "5432")+user+`{"path":"/old"}`, "import", "/db")
		server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpMulti {
				_, err := s.zk.Set(t.Context(), changed, []byte("theirs"), client.AnyVersion)
				assert.NoError(t, err)
			}
			return clienttest.Answer
		})
		stdout, stderr := s.want(1, "", "import", "--replace", "--prune", s.file(settingsOf("db2", "6432")+user), "/db")
		require.Empty(t, stdout)
		require.Contains(t, stderr, "nothing was changed: another client has changed "+strings.TrimPrefix(changed, "/db"))
		require.Equal(t, "db1", s.data("/db/host"))
		require.Equal(t, "theirs", s.data(changed))
	}
}

func TestALostReplyLeavesTheImportOneTransaction(t *testing.T) {
	for _, action := range []clienttest.Action{clienttest.DropBefore, clienttest.DropAfter} {
		server, address := newServer(t)
		s := newSite(t, address)
		s.want(0, settingsOf("db1", "5432")+`{"path":"/old"}`, "import", "/db")
		var dropped atomic.Bool
		server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpMulti && !dropped.Swap(true) {
				return action
			}
			return clienttest.Answer
		})
		stdout, _ := s.want(0, enclosed(settingsOf("db2", "6432")), "import", "--replace", "--prune", "--atomic", "/db")
		require.Equal(t, "change /host\nchange /port\ndelete /old\n", stdout)
		require.Equal(t, "6432", s.data("/db/port"))
	}
}

func TestALargeImportSaysThatItWorksInBatches(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	old := `{"path":"/old"}`
	for i := range 300 {
		old += fmt.Sprintf(`{"path":"/old/%d"}`, i)
	}
	s.want(0, settingsOf("db1", "5432")+old, "import", "/db")
	file := s.file(settingsOf("db2", "6432") + tooMuchForOneTransaction())
	s.refuses("do not fit into one transaction", "", "--replace", "--atomic", file, "/db")

	_, stderr := s.want(0, "", "import", "--replace", "--prune", "--dry-run", file, "/db")
	require.Contains(t, stderr, "would create 12, change 2, and keep 0 that are different; would delete 301")
	_, stderr = s.want(0, "", "import", "--replace", "--prune", file, "/db")
	require.Regexp(t, `^warning: .* in batches.*--atomic.*\n12 created, 2 changed, 0 different and kept, 301 deleted\n$`, stderr)
	s.want(0, "", "diff", "/db", file)
}

// ZooKeeper would accept these requests, log more than it can read, and fail at its next start.
func TestLoginsCountForTheSizeOfATransaction(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	for root, format := range map[string]string{
		"/own":       `{"path":"/%d","acl":["auth::cdrwa"]}`,
		"/temporary": `{"path":"/%d","acl":["world:anyone:r"]} {"path":"/%[1]d/a","acl":["world:anyone:r"]}`,
	} {
		var lines strings.Builder
		for i := range 4000 {
			fmt.Fprintln(&lines, fmt.Sprintf(format, i))
		}
		file := s.file(`{"path":"/"}` + lines.String())
		s.refuses("do not fit into one transaction", "", "--auth", "digest:anna:secret", "--atomic", file, root)
	}
}

func TestImportSaysHowToCreateAMissingParent(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.refuses("create the parent of the target first", settingsOf("db1", "5432"), "/company/db")
}

func TestPrune(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, settingsOf("db1", "5432")+`{"path":"/old"} {"path":"/old/a"} {"path":"/locks"} {"path":"/locks/idle"} {"path":"/locks/busy"}
		{"path":"/implied"} {"path":"/implied/a"}`, "import", "/db")
	_, err := s.zk.Create(t.Context(), "/db/locks/busy/holder", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	lines := settingsOf("db1", "5432") + `{"path":"/implied/a"}` + "\n"
	file := s.file(lines)

	s.refuses("cannot be the root", "", "--prune", file)
	s.refuses("cannot be the root", "", "--prune", file, "/")
	s.refuses("belongs to the servers", "", "--prune", file, "/zookeeper")
	s.refuses("belongs to the servers", "", "--prune", file, "/zookeeper/quota")
	s.refuses("empty", "", "--prune", s.file(""), "/db")
	s.refuses("no nodes", "", "--prune", s.file("\n"), "/db")
	s.refuses("no nodes", enclosed(""), "--prune", "/db")
	s.refuses("a pipe may have been cut off", lines, "--prune", "/db")

	const deletions = "delete /old/a\ndelete /locks/idle\ndelete /old\n"
	stdout, _ := s.want(0, enclosed(lines), "import", "--prune", "--dry-run", "/db")
	require.Equal(t, deletions, stdout)
	stdout, stderr := s.want(0, "", "import", "--prune", file, "/db")
	require.Equal(t, deletions, stdout)
	require.Contains(t, stderr, "kept 3 nodes")
	left, err := s.zk.Subtree(t.Context(), "/db")
	require.NoError(t, err)
	require.ElementsMatch(t, strings.Fields("/db /db/host /db/port /db/implied /db/implied/a /db/locks /db/locks/busy /db/locks/busy/holder"), left)

	s.want(0, "create /db/extra\ncreate /db/secret x digest:bob:ikIaKsbtGweaHnb/jKn7OHqbunM=:cdrwa\n", "cli")
	s.refuses("permission denied for 1 node (/secret)", "", "--prune", file, "/db")
}

func TestAnIncompleteExportIsNotImported(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, "create /shown x auth::cdrwa,world:anyone:r\ncreate -p /app/secret\nsetAcl /app/secret auth::cdrwa\n", "cli", "--auth", "digest:bob:pw")
	for _, path := range []string{"/app", "/shown"} {
		partial, _ := s.want(1, "", "export", "--quiet", path)
		s.refuses("the export is incomplete", partial, "--accept-hidden-digests", "/copy")
	}
	hidden, _ := s.want(0, "", "export", "--accept-hidden-digests", "/shown")
	s.refuses("--accept-hidden-digests", hidden, "/copy")
	s.want(0, hidden, "import", "--accept-hidden-digests", "/copy")
	for _, other := range []string{"/copy", s.file(hidden)} {
		_, stderr := s.want(2, "", "diff", "/shown", other)
		require.Contains(t, stderr, "--accept-hidden-digests")
		s.want(0, "", "diff", "--accept-hidden-digests", "/shown", other)
	}
}

func TestCountersAreCopiedOrRefused(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, "create /app\ncreate /app/plain\ncreate /app/plain/a\ncreate /app/ids\n"+strings.Repeat("create -s -e /app/ids/n\n", 5), "cli")
	export := s.export("/app")
	require.Equal(t, exportOf("/app", "{\"path\":\"/\"}\n{\"path\":\"/ids\",\"counter\":5}\n{\"path\":\"/plain\"}\n{\"path\":\"/plain/a\"}\n"), export)

	s.refuses("--counter-steps 0", export, "--counter-steps", "4", "/copy")
	s.want(0, "create -p /closed/ids\nsetAcl /closed/ids world:anyone:r\n", "cli")
	s.refuses("--counter-steps 0", export, "/closed")
	s.want(0, export, "import", "--counter-steps", "0", "/closed")
	s.want(0, "", "diff", s.file(strings.Replace(export, "5", "9", 1)), "/app")

	_, stderr := s.want(0, export, "import", "/copy")
	require.Equal(t, "4 created, 0 changed, 0 different and kept\n", stderr)
	created, _ := s.want(0, "", "create", "-s", "/copy/ids/n")
	require.Contains(t, created, "/copy/ids/n0000000005")

	const frozen = `{"path":"/","acl":["world:anyone:r"],"counter":3}` + "\n"
	s.want(0, frozen, "import", "/frozen")
	require.Equal(t, exportOf("/frozen", frozen), s.export("/frozen"))

	_, stderr = s.want(0, `{"path":"/"} {"path":"/customer-0900000000"}`, "import", "--counter-steps", "1000", "/guessed")
	require.Regexp(t, `^warning: .*--counter-steps 0\n2 created`, stderr)
}

func TestWhichLinesInheritAnACL(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	asBob := func(input string, args ...string) { s.want(0, input, append(args, "--auth", "digest:bob:pw")...) }
	isOpen := func(path string) bool {
		_, _, err := s.zk.Get(t.Context(), path)
		require.NotErrorIs(t, err, client.ErrNoNode)
		return err == nil
	}
	asBob("", "create", "/safe", "x", "auth::cdrwa")
	const nested = `{"path":"/"} {"path":"/a"} {"path":"/a/b"}` + "\n"
	asBob(nested, "import", "/safe/written")
	require.False(t, isOpen("/safe/written"))
	require.False(t, isOpen("/safe/written/a/b"))
	asBob("", "diff", "/safe/written", s.file(nested))
	asBob(enclosed(nested), "import", "/safe/exported")
	require.True(t, isOpen("/safe/exported/a/b"))

	asBob("", "create", "/production", "x", "auth::cdrwa")
	asBob(enclosed(nested+`{"path":"/public","acl":["world:anyone:cdrwa"]} {"path":"/public/a"}`+"\n"), "import", "--replace", "/production")
	require.False(t, isOpen("/production/a"), "the export comes from a cluster in which the parent is open")
	require.False(t, isOpen("/production/a/b"))
	require.True(t, isOpen("/production/public/a"))

	_, export, _ := run("", "export", "--auth", "digest:bob:pw", s.address+"/safe")
	edited := strings.Replace(export, subtree.LastLine, `{"path":"/added"}`+subtree.LastLine, 1)
	asBob(edited, "import", "/copy")
	require.True(t, isOpen("/copy/exported"))
	require.False(t, isOpen("/copy/added"))

	const own = `{"path":"/","acl":["auth::cdrwa"]}`
	asBob("", "diff", "/safe/written/a/b", s.file(own))
	s.refuses("would lock you out", `{"path":"/","acl":["digest:al:ikIaKsbtGweaHnb/jKn7OHqbunM=:cdrwa"]} {"path":"/a"}`, "/theirs")
}

func TestDiffWithAFile(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, settingsOf("db1", "a\nb\nc")+`{"path":"/old","text":"x"}`, "import", "/db")
	_, err := s.zk.Create(t.Context(), "/db/lock", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	file := s.file(settingsOf("db2", "a\nB\u200f\nc") + `{"path":"/new","bytes":"/w=="}`)
	stdout, stderr := s.want(1, "", "diff", "--values", "/db", file)
	require.Equal(t, `/host: different data, of 3 and 3 bytes
@@ -1,1 +1,1 @@
-db1
+db2
/new: only in `+file+`
/old: only in /db
@@ -1,1 +0,0 @@
-x
/port: different data, of 5 and 8 bytes
@@ -1,3 +1,3 @@
 a
-b
+B`+"\uFFFD"+`
 c
`, stdout)
	require.Contains(t, stderr, "4 of 5 nodes differ")

	s.want(0, "", "diff", file, file)
	s.want(1, "", "diff", "/missing", file)
	s.want(2, "", "diff", "/db", s.file(`{"path":`))
	s.want(2, "", "diff", "/db", s.file(subtree.FirstLine+`{"path":"/"}`))
	s.want(2, "", "diff", "/db", file+".json")
	s.want(2, "", "diff", "/db", "missing.json")
	s.want(0, "", "setAcl", "--auth", "digest:bob:pw", "/db/old", "auth::cdrwa")
	s.want(2, "", "diff", "/db", file)
}

func TestDiffOfNamedClustersUsesTheirOwnLogins(t *testing.T) {
	home := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", home)
	var entries string
	for _, name := range []string{"staging", "production"} {
		s, login := newSite(t, embedded.Start(t)), "digest:"+name+":pw"
		entries += fmt.Sprintf("[%s]\nservers = %q\nauth = %q\n", name, s.address, login)
		s.want(0, "", "create", "--auth", login, "/app", name, "auth::cdrwa")
	}
	require.NoError(t, os.Mkdir(filepath.Join(home, "zabkeeper"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(home, "zabkeeper", "clusters.toml"), []byte(entries), 0o600))
	status, stdout, stderr := run("", "diff", "--values", "staging/app", "production/app")
	require.Equal(t, 1, status, stderr)
	require.Contains(t, stdout, `-"staging" +"production"`)
}
