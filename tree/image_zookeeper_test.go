package tree

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// configReader notes the data of /zookeeper/config, which a Loader ignores.
type configReader struct {
	*Loader
	config string
}

func (c *configReader) Node(n *wire.MirrorNode) error {
	if string(n.Path) == pathConfig {
		c.config = string(n.Data)
	}
	return c.Loader.Node(n)
}

// TestZooKeeperImage changes the tree while an image is written. The image has the state at its beginning.
func TestZooKeeperImage(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 2))
		original := newOriginal(t, r)
		for range r.IntN(200) {
			original.step()
		}
		own, _ := original.tree.BeginImage().Next(nil, 1<<20)
		want := restore(t, own)
		img := original.tree.BeginZooKeeperImage([]byte("members"))
		var stream []byte
		for done := false; !done; {
			stream, done = img.Next(stream, 1+r.IntN(5))
			for r.IntN(3) > 0 {
				original.step()
			}
		}
		got := &configReader{Loader: NewLoader()}
		if err := zookeeper.ReadTree(bytes.NewReader(stream), got); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		digest, _ := zookeeper.WriteTree(io.Discard, &zookeeper.Contents{Nodes: want.MirrorNodes,
			Sessions: func(func(*wire.MirrorSession) bool) {}})
		if img.ZooKeeperDigest() != digest || got.config != "members" {
			t.Errorf("seed %d: digest %x, want %x; /zookeeper/config has %q", seed, img.ZooKeeperDigest(), digest, got.config)
		}
		if sameNodes(t, seed, want, got.Tree()); t.Failed() {
			return
		}
	}
}
