package resources

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestShortage(t *testing.T) {
	const (
		stat    = "sys/fs/cgroup/own/memory.stat"
		meminfo = "proc/meminfo"
	)
	for _, c := range []struct {
		name       string
		neighbour  string // another process of the control group
		file, text string // written while the process runs
		want       bool
	}{
		{"a container full of cached files", "zabkeeper", stat, "anon 300000000\nfile 200000000\n", false},
		{"a full container", "zabkeeper", stat, "anon 480000000\n", true},
		{"a container with a large tmpfs", "zabkeeper", stat, "anon 300000000\nshmem 180000000\n", true},
		{"a container above its soft limit", "zabkeeper", stat, "anon 410000000\n", false},
		{"a full container in version 1", "zabkeeper", stat, "rss 0\ntotal_rss 480000000\n", true},
		{"a full container without a server", "bash", stat, "anon 480000000\n", false},
		{"a full machine", "bash", meminfo, "MemTotal: 800000 kB\nMemAvailable: 20000 kB\n", true},
		{"a full machine with swap", "bash", meminfo, "MemTotal: 800000 kB\nMemAvailable: 20000 kB\nSwapFree: 90000 kB\n", false},
		{"a tiny machine", "bash", meminfo, "MemTotal: 64000 kB\nMemAvailable: 20000 kB\n", false},
		{"a machine that does not tell", "bash", meminfo, "MemTotal: 800000 kB\n", false},
	} {
		root := fstest.MapFS{}
		for name, text := range map[string]string{
			"sys/fs/cgroup/own/memory.max":  "500000000",
			"sys/fs/cgroup/own/memory.high": "400000000",
			meminfo:                         "MemTotal: 8000000 kB\nMemAvailable: 7000000 kB\nSwapFree: 1000000 kB\n",
			"proc/self/comm":                "zabkeeper",
			"proc/self/cgroup":              "0::/own",
			"proc/1/comm":                   c.neighbour,
			"proc/1/cgroup":                 "0::/own",
		} {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		isShort := shortage(root, 7)
		require.False(t, isShort(), c.name)
		root[c.file] = &fstest.MapFile{Data: []byte(c.text)}
		require.Equal(t, c.want, isShort(), c.name)
	}
}
