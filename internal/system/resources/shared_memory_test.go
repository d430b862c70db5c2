package resources

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestSharedMemory(t *testing.T) {
	const machine, container = 9_000_000 << 10, 500_000_000
	for _, c := range []struct {
		name, program, group string // of another process
		want                 int64
	}{
		{"a server in the same container", "zabkeeper", "0::/own", container},
		{"a server in another container", "zabkeeper", "0::/other", machine},
		{"a shell in the same container", "bash", "0::/own", machine},
	} {
		root := fstest.MapFS{}
		for name, text := range map[string]string{
			"proc/meminfo":                  "MemTotal: 8000000 kB\nSwapTotal: 1000000 kB\n",
			"sys/fs/cgroup/own/memory.max":  "500000000",
			"sys/fs/cgroup/own/memory.high": "400000000",
			"proc/self/comm":                "zabkeeper",
			"proc/self/cgroup":              "0::/own",
			"proc/7/comm":                   "zabkeeper",
			"proc/7/cgroup":                 "0::/own",
			"proc/1/comm":                   c.program,
			"proc/1/cgroup":                 c.group,
		} {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		require.Equal(t, c.want, sharedMemory(root, 7), c.name)
	}
}
