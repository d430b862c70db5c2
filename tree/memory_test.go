package tree

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestBytesFollowTheHeap(t *testing.T) {
	longtests.Mark(t)
	for _, test := range []struct {
		name  string
		count int
		add   func(f *fixture, path string)
	}{
		{"empty znodes", 30_000, func(f *fixture, path string) { f.mustCreate(path, "", 0) }},
		{"changed znodes", 30_000, func(f *fixture, path string) {
			f.mustCreate(path, "", 0)
			f.set(path, strings.Repeat("x", 100), -1)
		}},
		{"long data", 1000, func(f *fixture, path string) { f.mustCreate(path, strings.Repeat("x", 5000), 0) }},
		{"data of a few pages", 300, func(f *fixture, path string) { f.mustCreate(path, strings.Repeat("x", 33_000), 0) }},
		{"shortened data", 30_000, func(f *fixture, path string) {
			f.mustCreate(path, strings.Repeat("x", 900), 0)
			f.set(path, strings.Repeat("y", 900), -1)
			f.set(path, strings.Repeat("z", 100), -1)
		}},
		{"ephemerals", 30_000, func(f *fixture, path string) { f.mustCreate(path, "", wire.FlagEphemeral) }},
		{"parents", 10_000, func(f *fixture, path string) {
			f.mustCreate(path, "", 0)
			f.mustCreate(path+"/child", "", 0)
		}},
		{"own ACLs", 10_000, func(f *fixture, path string) {
			f.apply(OpCreate, createBody(path, "", 0, wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "digest", ID: path + ":x"}})))
		}},
	} {
		f := newFixture(t)
		heap, counted := liveBytes(), f.tree.Bytes()
		for i := range test.count {
			test.add(f, fmt.Sprintf("/node-%010d", i))
		}
		heap, counted = liveBytes()-heap, f.tree.Bytes()-counted
		t.Logf("%s: %d bytes each, %d counted", test.name, heap/int64(test.count), counted/int64(test.count))
		if counted < heap*2/3 || counted > heap*3/2 {
			t.Errorf("%s take %d bytes, but %d are counted", test.name, heap, counted)
		}
		runtime.KeepAlive(f)
	}
}

func TestLargestSubtrees(t *testing.T) {
	f := newFixture(t)
	fill := func(parent string, count, size int) {
		if parent != "" {
			f.mustCreate(parent, "", 0)
		}
		for range count {
			f.mustCreate(parent+"/n-", strings.Repeat("x", size), wire.FlagPersistentSequential)
		}
	}
	expect := func(most int, want ...string) {
		t.Helper()
		var got []string
		for _, s := range f.tree.LargestSubtrees(most) {
			if same, _ := f.tree.Subtree(s.Path); same != s {
				t.Errorf("the search has %+v, but the subtree is %+v", s, same)
			}
			got = append(got, s.Path)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the %d largest subtrees are %q, want %q", most, got, want)
		}
	}
	fill("/app", 0, 0)
	fill("/app/jobs", 100, 1000)
	fill("/app/locks", 10, 1000)
	fill("/even", 3, 10_000)
	expect(0)
	expect(1, "/app/jobs")
	expect(3, "/app/jobs", "/even", "/app/locks")
	if s, _ := f.tree.Subtree("/app"); s.Nodes != 113 || s.Bytes < 110_000 {
		t.Errorf("/app is %+v", s)
	}
	fill("", 2*searchChildrenMax, 0)
	expect(2, "/", "/app/jobs")
}

func TestWatchesOfAConnection(t *testing.T) {
	f := newFixture(t)
	f.watch(1, wire.OpExists, "/missing")
	f.watch(1, wire.OpGetChildren, "/zookeeper")
	f.watch(2, wire.OpExists, "/missing")
	if count, bytes := f.watches.Of(1); count != 2 || bytes != WatchBytes(8)+WatchBytes(10) {
		t.Errorf("%d watches of %d bytes", count, bytes)
	}
	f.mustCreate("/missing", "", 0)
	if count, bytes := f.watches.Of(1); count != 1 || bytes != WatchBytes(10) || f.watches.Bytes() != bytes+watcherBytes {
		t.Errorf("after one has fired: %d watches of %d bytes, %d in all", count, bytes, f.watches.Bytes())
	}
}

func TestImagesOfLargeNodesComeInSmallPieces(t *testing.T) {
	f := newFixture(t)
	for i := range 24 {
		f.mustCreate(fmt.Sprint("/", i), strings.Repeat("x", imagePieceBytes/2), 0)
	}
	img := f.tree.BeginImage()
	for i := range 12 {
		f.delete(fmt.Sprint("/", i), -1)
	}
	if !img.Backlogged() {
		t.Error("the deleted nodes wait for Next, but the image reports no backlog")
	}
	var whole, piece []byte
	for done := false; !done; whole = append(whole, piece...) {
		if piece, done = img.Next(piece[:0], 128); len(piece) > 3*imagePieceBytes {
			t.Fatalf("a piece has %d bytes", len(piece))
		}
	}
	if restored, err := Restore(bytes.NewReader(whole), OneByOne); err != nil || restored.Digest() != img.Digest() {
		t.Errorf("the image does not restore the tree: %v", err)
	}
}

// The event loop makes these copies, and their garbage can stall a server that is near its memory limit.
func TestDeletedNodesAreAllocatedOnceForAnImage(t *testing.T) {
	const total = 24 << 20
	for _, size := range []int{4000, 100_000, 600_000} {
		f := newFixture(t)
		for i := range total / size {
			f.mustCreate(fmt.Sprint("/", i), strings.Repeat("x", size), 0)
		}
		img := f.tree.BeginImage()
		allocated := allocation.Bytes(func() {
			for i := range total / size {
				f.delete(fmt.Sprint("/", i), -1)
			}
		})
		img.Close()
		if allocated > 2*total {
			t.Errorf("deleting %d bytes in nodes of %d has allocated %d", total, size, allocated)
		}
	}
}
