package zkfiles

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// treeReceiver is a Receiver that stores everything in a tree.
type treeReceiver struct {
	tree     *tree.Tree
	lastZxid zxid.Zxid // of the last step
	copyID   int64     // the id that the tree has given to the copy
}

func newCopy(t *testing.T) *treeReceiver {
	c := &treeReceiver{tree: tree.New(), lastZxid: zxid.New(1000, 0)}
	require.NoError(t, c.step(&wire.MirrorRequest{Step: wire.MirrorBegin}))
	return c
}

func (c *treeReceiver) step(req *wire.MirrorRequest) error {
	c.lastZxid++
	req.Copy = c.copyID
	var res tree.Result
	txn := tree.Transaction{Op: tree.OpMirror, Identities: tree.NewIdentities([]tree.Identity{tree.Super}),
		Body: req.Append(nil)}
	c.tree.Apply(c.lastZxid, &txn, nil, nil, &res)
	if req.Step == wire.MirrorBegin {
		c.copyID = res.Mirror.Zxid
	}
	return res.Err.Err()
}

func (c *treeReceiver) Session(s *wire.MirrorSession) error {
	return c.step(&wire.MirrorRequest{Step: wire.MirrorSessions, Entries: s.Append(nil)})
}

func (c *treeReceiver) Node(n *wire.MirrorNode) error {
	return c.step(&wire.MirrorRequest{Step: wire.MirrorNodes, Entries: n.Append(nil)})
}

func (c *treeReceiver) Copied(lastZxid int64) error {
	return c.step(&wire.MirrorRequest{Step: wire.MirrorFollow, Zxid: lastZxid})
}

func (c *treeReceiver) Transaction(_ int64, entry []byte) error {
	return c.step(&wire.MirrorRequest{Step: wire.MirrorTransactions, Entries: wire.AppendBuffer(nil, entry)})
}

// list describes a tree in the same format as testdata/fill, which got it from ZooKeeper.
func list(t *testing.T, source *tree.Tree, path string) (lines []string) {
	t.Helper()
	var data wire.DataResponse
	reader := tree.Reader{Identities: tree.NewIdentities([]tree.Identity{tree.Super})}
	out, res := source.Read(wire.OpGetData, (&wire.PathWatchRequest{Path: []byte(path)}).Append(nil), &reader, nil)
	r := wire.NewReader(out)
	if data.Decode(&r); res.Err != wire.OK {
		t.Fatalf("%s: %v", path, res.Err)
	}
	lines = append(lines, fmt.Sprintf("%s %q %v", path, data.Data, data.Stat))
	var names wire.StringsResponse
	out, _ = source.Read(wire.OpGetChildren, (&wire.PathWatchRequest{Path: []byte(path)}).Append(nil), &reader, nil)
	r = wire.NewReader(out)
	names.Decode(&r)
	var sorted []string
	for name := range names.Names.All {
		sorted = append(sorted, string(name))
	}
	slices.Sort(sorted)
	for _, name := range sorted {
		lines = append(lines, list(t, source, strings.TrimSuffix(path, "/")+"/"+name)...)
	}
	return lines
}

func read(t *testing.T, dir string) (*treeReceiver, LoadSummary, error) {
	t.Helper()
	d, err := Find(dir, "")
	if err != nil {
		return nil, LoadSummary{}, err
	}
	c := newCopy(t)
	found, err := d.Verify()
	if err == nil {
		err = d.ReadVerified(&found, c)
	}
	return c, found, err
}

// load reads a directory without a cluster.
func load(t *testing.T, dir string) *tree.Tree {
	t.Helper()
	d, err := Find(dir, "")
	require.NoError(t, err)
	var l *tree.Loader
	_, err = d.Load(func() zookeeper.Receiver { l = tree.NewLoader(); return l })
	require.NoError(t, err)
	return l.Tree()
}

// TestSamples reads the data directories of killed ZooKeeper servers of five versions, and compares the result with
// what their last client saw. testdata/make.sh creates the samples.
func TestSamples(t *testing.T) {
	samples, err := filepath.Glob("testdata/3.*")
	if err != nil || len(samples) < 5 {
		t.Fatalf("%d samples: %v", len(samples), err)
	}
	for _, dir := range samples {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			c, found, err := read(t, dir)
			require.NoError(t, err)
			seen, err := os.ReadFile(filepath.Join(dir, "seen"))
			require.NoError(t, err)
			want := strings.Split(strings.TrimSuffix(string(seen), "\nend\n"), "\n")
			got := list(t, c.tree, "/")
			if loaded := list(t, load(t, dir), "/"); !slices.Equal(loaded, got) {
				t.Errorf("a Loader builds another tree:\n%s", strings.Join(loaded, "\n"))
			}
			for _, line := range want {
				ignored := strings.HasPrefix(line, "/zookeeper/config ") ||
					strings.HasPrefix(line, "/zookeeper ") && strings.Contains(dir, "3.4")
				if !ignored && !slices.Contains(got, line) {
					t.Errorf("missing: %s", line)
				}
			}
			if len(got) < len(want) || len(got) > len(want)+1 { // 3.4 has no /zookeeper/config
				t.Errorf("%d nodes, want %d, from %+v:\n%s", len(got), len(want), found, strings.Join(got, "\n"))
			}
		})
	}
}

var damageSeed = flag.Uint64("seed", 1, "chooses the bytes that TestDamage changes")

// TestDamage changes one random byte of a file at a time. Either the result is the same, or the error names the file
// and the position, and says what to do.
func TestDamage(t *testing.T) {
	longtests.MarkConcurrent(t)
	random := rand.New(rand.NewPCG(*damageSeed, 0))
	for _, file := range []string{"3.9.6/snapshot.3b", "3.9.6/log.1f", "3.9.6/log.3d", "3.9.6-gz/snapshot.3e.gz",
		"3.9.6-snappy/snapshot.43.snappy"} {
		sample, name := filepath.Split(file)
		t.Run(file, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/"+sample)))
			path := filepath.Join(dir, name)
			others, _ := filepath.Glob(filepath.Join(dir, "snapshot.*"))
			for _, other := range others {
				// With gz, an earlier snapshot remains, so that Read can fall back on it.
				if strings.HasPrefix(name, "snapshot") && filepath.Ext(name) != ".gz" && other != path {
					_ = os.Remove(other)
				}
			}
			intact, _, err := read(t, dir)
			require.NoError(t, err)
			good, err := os.ReadFile(path)
			require.NoError(t, err)
			refused, harmless := 0, 0
			for at := random.IntN(5); at < len(good); at += 1 + random.IntN(5) {
				if at > len(bytes.TrimRight(good, "\x00")) {
					at += 50 // the rest of the log is zeros
				}
				bad := slices.Clone(good)
				bad[min(at, len(good)-1)] ^= byte(1 + random.IntN(255))
				require.NoError(t, os.WriteFile(path, bad, 0o600))
				c, found, err := read(t, dir)
				switch {
				case errors.Is(err, ErrDamaged) && strings.Contains(err.Error(), path+", byte ") &&
					strings.Contains(err.Error(), "; use the directory of another server"):
					refused++
				case err != nil:
					t.Errorf("byte %d: %v", at, err)
				case c.tree.Digest() != intact.tree.Digest():
					t.Errorf("byte %d, %x instead of %x: another tree, from %+v", at, bad[at], good[at], found)
				default:
					harmless++
				}
			}
			t.Logf("%d changes detected, %d harmless", refused, harmless)
		})
	}
}

// collectingReceiver is a Receiver that keeps everything.
type collectingReceiver struct {
	Discard
	nodes []*wire.MirrorNode
}

func (g *collectingReceiver) Node(n *wire.MirrorNode) error {
	kept := *n
	kept.Path, kept.Data, kept.ACL = slices.Clone(n.Path), slices.Clone(n.Data), wire.NewACLs(n.ACL.List()...)
	g.nodes = append(g.nodes, &kept)
	return nil
}

// TestSnapshotDigest checks that WriteSnapshot computes the same digest as ZooKeeper. Otherwise a ZooKeeper server
// that loads the snapshot would report a damaged tree.
func TestSnapshotDigest(t *testing.T) {
	original, err := os.ReadFile("testdata/3.9.6/snapshot.3b")
	require.NoError(t, err)
	var collector collectingReceiver
	zxid, err := ReadSnapshot(bytes.NewReader(original), &collector)
	if err != nil || zxid == 0 {
		t.Fatalf("zxid %x, %v", zxid, err)
	}
	var written bytes.Buffer
	contents := zookeeper.Contents{Zxid: zxid, Sessions: func(func(*wire.MirrorSession) bool) {},
		Nodes: slices.Values(collector.nodes)}
	require.NoError(t, WriteSnapshot(&written, &contents))
	const afterTree = 20 + 13 + 8 + 13 // zxid, version and digest, then the zxid again, each with a checksum
	digest := func(b []byte) []byte { return b[len(b)-afterTree:][:20] }
	if !bytes.Equal(digest(written.Bytes()), digest(original)) {
		t.Errorf("got %x, want %x", digest(written.Bytes()), digest(original))
	}
}

// TestMissingFiles checks that transactions that must have existed are not lost silently, and that a log that begins with
// the first transaction needs no snapshot.
func TestMissingFiles(t *testing.T) {
	const sample = "testdata/3.8.6/"
	for _, c := range []struct {
		name  string
		files []string // the one with a * is truncated
		want  string   // in the error; "" if the import is complete
	}{
		{"a separate dataLogDir", []string{"snapshot.44"}, "no log of those after 0x44"},
		{"an older log only", []string{"snapshot.44", "log.17"}, "no log of those after 0x44"},
		{"a damaged snapshot without its log", []string{"snapshot.2e", "log.17", "snapshot.44*"}, "there was 0x44"},
		{"the dataLogDir alone", []string{"log.17", "log.30", "log.46"}, "there is no snapshot before"},
		{"no snapshot", []string{"log.1", "log.17", "log.30", "log.46"}, ""},
		{"an unfinished copy of another server", []string{"log.1", "log.17", "log.30", "log.46", "snapshot.99.tmp"}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			for _, name := range c.files {
				name, truncated := strings.CutSuffix(name, "*")
				b, err := os.ReadFile(sample + name)
				if strings.HasSuffix(name, ".tmp") {
					b, err = []byte("ZKSN"), nil
				}
				if truncated {
					b = b[:100]
				}
				err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), b, 0o600))
				require.NoError(t, err)
			}
			got, _, err := read(t, dir)
			switch {
			case c.want != "":
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("got %v, want %s", err, c.want)
				}
				return
			case err != nil:
				t.Fatal(err)
			}
			intact, _, err := read(t, sample)
			if err != nil || !slices.Equal(list(t, got.tree, "/"), list(t, intact.tree, "/")) {
				t.Errorf("the tree differs from that of the whole directory (%v)", err)
			}
		})
	}
}

// TestUndo hides the transactions after a snapshot, as when an ensemble has removed them.
func TestUndo(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/3.9.6")))
	for range 2 { // it can be repeated after a crash
		d, err := Find(dir, "")
		if err == nil {
			err = d.HideFilesAfter(0x1d)
		}
		require.NoError(t, err)
	}
	d, err := Find(dir, "")
	require.NoError(t, err)
	d.WithoutLog = true
	if found, err := d.Verify(); err != nil || found.Zxid != 0x1d {
		t.Errorf("got %+v, %v", found, err)
	}
}
