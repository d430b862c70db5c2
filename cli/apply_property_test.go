package cli

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/embedded"
	_ "github.com/zabkeeper/zabkeeper/internal/testkit/seeded"
)

// drawnTree has data by paths, which begin below the top. The top's own path is "".
type drawnTree map[string][]byte

func drawTree(t *rapid.T, label string) drawnTree {
	names := rapid.SampledFrom([]string{"a", "b", "zookeeper", "job-0000000007", "ü \"x\"\u200f"})
	values := rapid.OneOf(
		rapid.SampledFrom([][]byte{nil, {}, []byte("x"), []byte("two\nlines\u200f"), []byte(subtree.LastLine)}),
		rapid.SliceOfN(rapid.Byte(), 1, 4),
	)
	tree := drawnTree{"": []byte(label)}
	for range rapid.IntRange(0, 12).Draw(t, label) {
		parent := rapid.SampledFrom(slices.Sorted(maps.Keys(tree))).Draw(t, "parent")
		tree[parent+"/"+names.Draw(t, "name")] = values.Draw(t, "data")
	}
	return tree
}

// plant creates a tree. A znode's ACL depends only on its name, so that any two trees agree on it.
func (s site) plant(t *rapid.T, root string, tree drawnTree) {
	var ops client.Ops
	for _, relative := range slices.Sorted(maps.Keys(tree)) {
		var o client.CreateOptions
		if path.Base(relative) == "b" {
			o.ACL, _ = client.ParseACL("ip:127.0.0.1:cdrwa")
		}
		ops.Create(root+relative, tree[relative], o)
		if len(tree[relative]) == 1 { // it has had a child
			ops.Create(root+relative+"/gone", nil, o).Delete(root+relative+"/gone", 0)
		}
	}
	_, err := s.zk.Multi(s.Context(), &ops)
	require.NoError(t, err)
}

func (s site) read(t *rapid.T, root string) drawnTree {
	paths, err := s.zk.Subtree(s.Context(), root)
	require.NoError(t, err)
	tree := drawnTree{}
	for _, full := range paths {
		tree[strings.TrimPrefix(full, root)], _, err = s.zk.Get(s.Context(), full)
		require.NoError(t, err)
	}
	return tree
}

func TestAnyTreeBecomesAnyOtherOrStaysAsItIs(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	trials := 0
	rapid.Check(t, func(t *rapid.T) {
		trials++
		from, to := fmt.Sprint(s.address, "/from", trials), fmt.Sprint(s.address, "/to", trials)
		target := strings.TrimPrefix(to, s.address)
		original, before := drawTree(t, "from"), drawTree(t, "to")
		s.plant(t, strings.TrimPrefix(from, s.address), original)
		s.plant(t, target, before)
		want := func(status int, input string, args ...string) string {
			got, stdout, stderr := run(input, args...)
			require.Equal(t, status, got, "%s: %s%s", args, stdout, stderr)
			return stdout
		}
		export := want(0, "", "export", from)

		// The very last byte is a line end, without which nothing is missing.
		cut := export[:rapid.IntRange(len(subtree.FirstLine), len(export)-2).Draw(t, "cut")]
		want(1, "", "import", "--replace", "--prune", s.file(cut), to)
		want(1, cut, "import", to)
		require.Equal(t, before, s.read(t, target))

		file := s.file(export)
		want(1, "", "diff", to, file)
		want(0, "", "import", "--replace", "--prune", file, to)
		require.Equal(t, original, s.read(t, target))
		want(0, "", "diff", to, file)
		want(0, "", "diff", from, to)
	})
}
