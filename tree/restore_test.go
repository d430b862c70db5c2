package tree

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// atOnce is Together with goroutines. The race detector checks that the tasks of a restore are independent.
func atOnce(tasks ...func()) {
	var wg sync.WaitGroup
	for _, do := range tasks {
		wg.Go(do)
	}
	wg.Wait()
}

// TestRestoreOfChangedTree restores a long image of a tree that changed in the meantime, so that many nodes come
// before their parents.
func TestRestoreOfChangedTree(t *testing.T) {
	f := newFixture(t)
	r := rand.New(rand.NewPCG(1, 2))
	var paths []string
	for d := range 40 {
		dir := f.mustCreate(fmt.Sprintf("/d%02d", d), "", 0)
		for i := range 200 {
			paths = append(paths, f.mustCreate(fmt.Sprintf("%s/n%03d", dir, i), fmt.Sprint(d*i), wire.CreateFlags(i%2)))
		}
	}
	paths = append(paths, f.mustCreate("/d00/n000/deep", "x", 0))
	f.mustCreate("/zookeeper/quota/d07", "", 0)
	f.mustCreate("/zookeeper/quota/d07/zookeeper_limits", "count=1000", 0)
	img := f.tree.BeginImage()
	want, count := img.Digest(), int(img.Nodes())
	var stream []byte
	for done := false; !done; {
		stream, done = img.Next(stream, 100)
		for range 50 {
			f.apply(OpSetData, setBody(paths[r.IntN(len(paths))], "changed", -1))
		}
		f.create(fmt.Sprintf("/d%02d/new%d", r.IntN(40), len(stream)), "", 0)
	}
	for name, together := range map[string]Together{"one by one": OneByOne, "together": atOnce} {
		restored, err := Restore(bytes.NewReader(stream), together)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if restored.Digest() != want || fullDigest(restored) != want || restored.NodeCount() != count || len(restored.quotas) != 1 {
			t.Errorf("%s: got %d nodes and %d quotas, want %d and 1", name, restored.NodeCount(), len(restored.quotas), count)
		}
		again, _ := restored.BeginImage().Next(nil, count+10) // walks through the children
		if twice, err := Restore(bytes.NewReader(again), together); err != nil || twice.Digest() != want {
			t.Errorf("%s: the image of the restored tree: %v", name, err)
		}
	}
}

// TestBusyImageNeedsNoMoreMemory: a server that could not restore its own snapshot would never start again.
func TestBusyImageNeedsNoMoreMemory(t *testing.T) {
	f := newFixture(t)
	top := f.mustCreate("/"+strings.Repeat("long", 45), "", 0)
	var parents, leaves []string
	for d := range 20 {
		parents = append(parents, f.mustCreate(fmt.Sprintf("%s/d%02d", top, d), "", 0))
		for i := range 2000 {
			leaves = append(leaves, f.mustCreate(fmt.Sprintf("%s/n%04d", parents[d], i), "", 0))
		}
	}
	allocated := func(changed []string) uint64 {
		img := f.tree.BeginImage()
		for _, path := range changed {
			f.apply(OpSetData, setBody(path, "", -1))
		}
		var stream []byte
		for done := false; !done; {
			stream, done = img.Next(stream, 1000)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Restore(bytes.NewReader(stream), OneByOne)
		require.NoError(t, err)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	idle := allocated(nil)
	for name, changed := range map[string][]string{"parents": parents, "leaves": leaves} {
		if busy := allocated(changed); busy > idle*5/4 {
			t.Errorf("with changed %s, the restore allocates %d bytes instead of %d", name, busy, idle)
		}
	}
}

// TestRestoreOfAnInvalidRoot: its session cannot own it.
func TestRestoreOfAnInvalidRoot(t *testing.T) {
	f := newFixture(t)
	f.tree.root.kind = kindEphemeral
	image, _ := f.tree.BeginImage().Next(nil, 100)
	if _, err := Restore(bytes.NewReader(image), OneByOne); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want %v", err, ErrCorrupt)
	}
}
