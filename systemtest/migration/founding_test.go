package migration

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

var foundingZnodes = flag.Int("founding-znodes", 0, "the size of the tree in TestFoundingTime, such as 1000000, with 100 bytes in each znode")

// largeTree has two levels, so that no znode has too many children.
func largeTree(znodes int) *zookeeper.Contents {
	acl := wire.NewACLs(wire.WorldAnyone(wire.PermAll))
	const last, perParent = 1<<32 + 1, 1000
	return &zookeeper.Contents{Zxid: last, Sessions: func(func(*wire.MirrorSession) bool) {},
		Nodes: func(yield func(*wire.MirrorNode) bool) {
			data := make([]byte, 100)
			node := func(path string, created int64) bool {
				for i := range data {
					data[i] = byte(i * len(path) * int(path[len(path)-1]) >> 3)
				}
				return yield(&wire.MirrorNode{Path: []byte(path), Data: data, ACL: acl, Czxid: 1, Mzxid: 1, Pzxid: 1, Created: created})
			}
			for _, path := range []string{"/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"} {
				node(path, 0)
			}
			for i := range znodes {
				if i%perParent == 0 {
					node(fmt.Sprintf("/p%d", i/perParent), perParent)
				}
				if !node(fmt.Sprintf("/p%d/application-%06d", i/perParent, i), 0) {
					return
				}
			}
		}}
}

// TestFoundingTime measures how long clients wait when the last ZooKeeper leader of an ensemble with a large tree stops.
func TestFoundingTime(t *testing.T) {
	if *foundingZnodes == 0 {
		t.Skip("a measurement: go test ./systemtest/migration -v -run FoundingTime -founding-znodes 1000000")
	}
	hosts := newHosts(t, *foundingZnodes, compatibility.Configuration{Jars: jars(t, cmp.Or(*soakWith, processes.NewestZooKeeper)),
		Flags: []string{"--log-level", "info"}})
	leader := hosts.leader()
	for i := range hosts.old {
		if i != leader {
			hosts.swap(i)
		}
	}
	k := connect(t, addresses(hosts.new)...)
	write := func() bool { _, err := k.Set(t.Context(), "/p0", nil, client.AnyVersion); return err == nil }
	processes.Eventually(t, "the ZooKeeper accepts writes", write)
	hosts.old[leader].Kill()
	began := time.Now()
	processes.Eventually(t, "the new cluster accepts writes", write)
	t.Logf("with %d znodes, clients waited for %d ms", *foundingZnodes, time.Since(began).Milliseconds())
	for _, s := range slices.Delete(slices.Clone(hosts.new), leader, leader+1) {
		t.Log(s.LogTail())
	}
}
