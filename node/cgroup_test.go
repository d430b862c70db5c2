package node

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
)

func TestSocketBuffersFollowTheControlGroup(t *testing.T) {
	for mib, kib := range map[int64]int{0: 0, 128: 64, 512: 128, 2048: 512, 8192: 0} {
		require.Equal(t, kib<<10, socketBufferLimit(resources.MemoryLimit{Bytes: 16 << 30, WithSockets: mib << 20}), "%d MiB", mib)
	}
	require.Equal(t, 128<<10, socketBufferLimit(resources.MemoryLimit{Bytes: 512 << 20, WithSockets: 8 << 30}), "with GOMEMLIMIT")
}

func TestWarningOfATreeTooLargeForTheSoftLimit(t *testing.T) {
	current := &replica.State{Tree: tree.New()}
	for _, test := range []struct {
		members int
		trees   int64 // that fit into the limit
		warns   bool
	}{{3, 4, false}, {3, 2, true}, {1, 2, false}, {1, 1, true}} {
		var log strings.Builder
		n := &Node{log: zerolog.New(&log), state: state.New(current), stop: make(chan struct{})}
		n.opt.Members = make([]engine.Member, test.members)
		close(n.stop)
		n.warnWhenTreeExceedsMemoryHigh(resources.MemoryLimit{Bytes: test.trees * current.Tree.Bytes()})
		require.Equal(t, test.warns, strings.Contains(log.String(), "too large for memory.high"), "%+v", test)
	}
}
