package machine

import (
	"math"
	"testing"
	"testing/fstest"
)

func TestMemory(t *testing.T) {
	type files = map[string]string
	const meminfo = "MemTotal:        8000000 kB\nMemFree:         100 kB\n"
	for _, c := range []struct {
		name  string
		files files
		goMax int64
		want  int64
	}{
		{"nothing is known", nil, math.MaxInt64, 0},
		{"a machine", files{"proc/meminfo": meminfo}, math.MaxInt64, 8_000_000 << 10},
		{"GOMEMLIMIT", files{"proc/meminfo": meminfo}, 1 << 30, 1 << 30},
		{"ulimit -d", files{"proc/meminfo": meminfo, "proc/self/limits": "Max data size   400000000   unlimited   bytes\n"},
			math.MaxInt64, 400_000_000 - untouchedBytes},
		{"a container", files{"proc/meminfo": meminfo, "proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "500000000\n"},
			math.MaxInt64, 500_000_000},
		{"a service in a limited slice", files{"proc/meminfo": meminfo, "proc/self/cgroup": "0::/system.slice/z.service\n",
			"sys/fs/cgroup/system.slice/memory.max": "600000000\n", "sys/fs/cgroup/system.slice/z.service/memory.max": "max\n"},
			math.MaxInt64, 600_000_000},
		{"the first version of control groups", files{"proc/meminfo": meminfo,
			"proc/self/cgroup": "5:cpu,cpuacct:/a\n4:memory:/docker/b\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "700000000\n"},
			math.MaxInt64, 700_000_000},
	} {
		root := fstest.MapFS{}
		for name, text := range c.files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := memory(root, c.goMax); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}
