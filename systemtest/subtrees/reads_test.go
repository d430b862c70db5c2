package subtrees

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
)

// visible returns the paths that a listing has, apart from locks.
func (t *trial) visible() []string {
	paths := t.readable().paths(t.path("/app"))
	if t.anonymous {
		paths = append(paths, t.path("/app/data/secret"))
	}
	return paths
}

func isLock(path string) bool { return strings.Contains(path, "/locks/") }

func listAll(t *trial) {
	o := t.shell("ls", "-R", t.path("/app"))
	t.wantSecretNamed(o)
	assert.ElementsMatch(t, t.visible(), slices.DeleteFunc(strings.Fields(o.stdout), isLock))
	t.wantUnchanged()
}

// inJSON runs a command of the shell, and decodes its result.
func (t *trial) inJSON(result any, args ...string) {
	t.Helper()
	o := t.shell(append([]string{"-o", "json"}, args...)...)
	t.wantSecretNamed(o)
	answer := struct {
		OK     bool
		Result any
	}{Result: result}
	require.NoError(t, json.Unmarshal([]byte(o.stdout), &answer), o.stdout)
	assert.Equal(t, !t.anonymous, answer.OK)
	t.wantUnchanged()
}

func listValues(t *trial) {
	var nodes []map[string]any
	t.inJSON(&nodes, "ls", "-R", "--values", t.path("/app"))
	values := map[any]map[string]any{}
	for _, n := range nodes {
		values[n["path"]] = n
		delete(n, "path")
	}
	secret := map[string]any{"data": "hunter2"}
	if t.anonymous {
		secret = map[string]any{"error": "permission denied"}
	}
	assert.Equal(t, secret, values[t.path("/app/data/secret")])
	assert.Equal(t, map[string]any{"data": nil}, values[t.path("/app/data/null")])
	assert.Equal(t, map[string]any{"data": ""}, values[t.path("/app/data/empty")])
}

func showTree(t *trial) {
	var nodes []struct{ Path string }
	t.inJSON(&nodes, "tree", t.path("/app"))
	var paths []string
	for _, n := range nodes {
		paths = append(paths, n.Path)
	}
	assert.ElementsMatch(t, t.visible(), slices.DeleteFunc(paths, isLock))
}

func findData(t *trial) {
	var found, want []string
	t.inJSON(&found, "find", "--data", "er", t.path("/app"))
	for path, z := range t.readable() {
		if bytes.Contains(z.Data, []byte("er")) {
			want = append(want, t.path("/app")+path)
		}
	}
	assert.ElementsMatch(t, want, found)
}

func showSizes(t *trial) {
	var sizes []struct{ Bytes int }
	t.inJSON(&sizes, "du", t.path("/app"))
	want := 0
	for _, z := range t.readable() {
		want += len(z.Data)
	}
	require.NotEmpty(t, sizes)
	// Some ZooKeepers tell the size of an unreadable znode.
	assert.Contains(t, []int{want, want + len("hunter2")}, sizes[len(sizes)-1].Bytes)
}

// watchAll checks that the changes which watch prints add up to the readable tree.
func watchAll(t *trial) {
	cmd := t.shellCommand("-o", "json", "watch", "-r", "-i", t.path("/app"))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	lines, shown := bufio.NewScanner(stdout), map[string]any{}
	readUntil := func(last string) {
		for lines.Scan() {
			var c struct {
				Change, Path string
				Data         any
			}
			assert.NoError(t, json.Unmarshal(lines.Bytes(), &c))
			switch c.Change {
			case "created", "changed":
				shown[c.Path] = c.Data
			case "deleted":
				delete(shown, c.Path)
			}
			if c.Path == t.path(last) {
				return
			}
		}
	}
	t.while(func() { readUntil("/app/zookeeper/config") })
	_, err = t.owner.Set(t.Context(), t.root+"/app/data/secret", []byte("changed"), client.AnyVersion)
	require.NoError(t, err)
	_, err = t.owner.Set(t.Context(), t.root+"/app/data/public", []byte("news"), client.AnyVersion)
	require.NoError(t, err)
	readUntil("/app/data/public")
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	readUntil("the end")
	_ = cmd.Wait() // the status is checked below
	t.wantSecretNamed(outcome{status: cmd.ProcessState.ExitCode(), stderr: stderr.String()})
	assert.ElementsMatch(t, t.readable().paths(t.path("/app")), slices.DeleteFunc(slices.Collect(maps.Keys(shown)), isLock))
	assert.Equal(t, "news", shown[t.path("/app/data/public")])
}

// pictureOf returns the tree in an export.
func pictureOf(nodes []subtree.Node) picture {
	p := picture{}
	for _, n := range nodes {
		z := znode{Data: n.Bytes, ACL: "world:anyone:cdrwa"}
		if n.Text != nil {
			z.Data = []byte(*n.Text)
		}
		if n.ACL != nil {
			z.ACL = strings.Join(n.ACL, ",")
		}
		p[strings.TrimSuffix(n.Path, "/")] = z
	}
	return p
}

// exportable returns what the command's own export must have.
func (t *trial) exportable() picture {
	want := t.readable().exported()
	if t.anonymous {
		want["/data/public"] = znode{Data: want["/data/public"].Data, ACL: "world:anyone:r,digest:owner:x:cdrwa"}
	}
	return want
}

const hiddenPublic = `digests in the ACL of 1 node \([^)]*/data/public\)`

func exportAll(t *trial) {
	o := t.run("", "export", t.at("/app"))
	t.wantSecretNamed(o)
	var nodes []subtree.Node
	lines, isComplete := strings.CutSuffix(strings.TrimPrefix(o.stdout, subtree.FirstLineOf(t.root+"/app")+"\n"), subtree.LastLine+"\n")
	assert.Equal(t, !t.anonymous, isComplete)
	for line := range strings.Lines(lines) {
		nodes = append(nodes, subtree.Node{})
		require.NoError(t, json.Unmarshal([]byte(line), &nodes[len(nodes)-1]))
	}
	assert.Equal(t, t.exportable(), pictureOf(nodes))
	assert.Contains(t, o.stderr, "/locks/held")
	if t.anonymous {
		assert.Regexp(t, hiddenPublic+`.*digest:owner:PASSWORD`, o.stderr)
	}
	t.wantUnchanged()
}

func compareWithCopy(t *trial) {
	t.asOwner(t.exportAsOwner(), "import", t.server.Client+t.root+"/copy")
	for _, changed := range []string{"/zookeeper/config", "/data/token"} {
		_, err := t.owner.Set(t.Context(), t.root+"/copy"+changed, []byte("other"), client.AnyVersion)
		require.NoError(t, err)
	}
	o := t.run("", "diff", t.at("/app"), t.at("/copy"))
	var different []string
	for line := range strings.Lines(o.stdout) {
		path, _, _ := strings.Cut(line, ":")
		different = append(different, path)
	}
	assert.ElementsMatch(t, []string{"/locks", "/zookeeper/config", "/data/token"}, different)
	if !t.anonymous {
		assert.Equal(t, 1, o.status)
		return
	}
	assert.Equal(t, 2, o.status)
	assert.Contains(t, o.stderr, "1 node (/data/secret)")
	assert.Regexp(t, hiddenPublic, o.stderr)
}

func nestQuotas(t *trial) {
	o := t.shell("setquota", "-N", "500", t.path("/app"))
	assert.Equal(t, 1, o.status)
	assert.Contains(t, o.stderr, fmt.Sprintf("there is a quota on 1 node (%s)", t.path("/app/data/queue")))
	o = t.shell("setquota", "-n", "5", t.path("/app/data/secret"))
	assert.Zero(t, o.status)
	limits, _, err := t.owner.Get(t.Context(), path.Join("/zookeeper/quota", t.root, "app/data/secret/zookeeper_limits"))
	require.NoError(t, err)
	assert.Contains(t, string(limits), "count=5,")
}
