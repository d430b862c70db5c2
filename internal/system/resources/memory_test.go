package resources

import (
	"math"
	"testing"
	"testing/fstest"
)

func TestMemory(t *testing.T) {
	type files = map[string]string
	const meminfo = "MemTotal:        8000000 kB\nMemFree:         100 kB\n"
	for _, c := range []struct {
		name       string
		files      files
		goMemLimit int64
		want       int64
	}{
		{"nothing is known", nil, math.MaxInt64, 0},
		{"a machine", files{"proc/meminfo": meminfo}, math.MaxInt64, 8_000_000 << 10},
		{"GOMEMLIMIT", files{"proc/meminfo": meminfo}, 1 << 30, 1 << 30},
		{"ulimit -d", files{"proc/meminfo": meminfo, "proc/self/limits": "Max data size   400000000   unlimited   bytes\n"},
			math.MaxInt64, 400_000_000 - runtimeMappedBytes},
		{"a container", files{"proc/meminfo": meminfo, "proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "500000000\n"},
			math.MaxInt64, 500_000_000},
		{"a service in a limited slice", files{"proc/meminfo": meminfo, "proc/self/cgroup": "0::/system.slice/z.service\n",
			"sys/fs/cgroup/system.slice/memory.max": "600000000\n", "sys/fs/cgroup/system.slice/z.service/memory.max": "max\n"},
			math.MaxInt64, 600_000_000},
		{"the first version of control groups", files{"proc/meminfo": meminfo,
			"proc/self/cgroup": "5:cpu,cpuacct:/a\n4:memory:/docker/b\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "700000000\n"},
			math.MaxInt64, 700_000_000},
		{"MemoryHigh of systemd", files{"proc/meminfo": meminfo, "proc/self/cgroup": "0::/z.service\n",
			"sys/fs/cgroup/z.service/memory.max": "900000000\n", "sys/fs/cgroup/z.service/memory.high": "800000000\n"},
			math.MaxInt64, 800_000_000},
		{"a limit on the task around a container", files{"proc/meminfo": meminfo, "proc/self/cgroup": "4:memory:/ecs/task/c\n0::/\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
			"sys/fs/cgroup/memory/memory.stat":           "cache 0\nhierarchical_memory_limit 510000000\n"},
			math.MaxInt64, 510_000_000},
		{"an unusual mount of two controllers", files{"proc/meminfo": meminfo, "proc/self/cgroup": "4:cpu,memory:/a\n",
			"proc/self/mountinfo":               `30 20 0:9 / /my\040groups rw shared:4 - cgroup cgroup rw,cpu,memory`,
			"my groups/a/memory.limit_in_bytes": "520000000\n"},
			math.MaxInt64, 520_000_000},
		{"a service in a container that sees its own group only", files{"proc/meminfo": meminfo,
			"proc/self/cgroup":                   "0::/docker/b/z.service\n",
			"proc/self/mountinfo":                "30 20 0:9 /docker/b /sys/fs/cgroup rw - cgroup2 cgroup2 rw",
			"sys/fs/cgroup/z.service/memory.max": "530000000\n"},
			math.MaxInt64, 530_000_000},
		{"a mount of another program's group", files{"proc/meminfo": meminfo, "proc/self/cgroup": "0::/z.service\n",
			"proc/self/mountinfo":  "30 20 0:9 /z /mnt/other rw - cgroup2 cgroup2 rw",
			"mnt/other/memory.max": "100000000\n"},
			math.MaxInt64, 8_000_000 << 10},
	} {
		root := fstest.MapFS{}
		for name, text := range c.files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := memory(root, c.goMemLimit).Bytes; got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestOnlyASoftLimitToleratesMore(t *testing.T) {
	root := fstest.MapFS{
		"proc/self/cgroup":         {Data: []byte("0::/\n")},
		"sys/fs/cgroup/memory.max": {Data: []byte("900\n")},
	}
	if got := memory(root, math.MaxInt64); got.Tolerated != 0 {
		t.Errorf("with a hard limit: %+v", got)
	}
	root["sys/fs/cgroup/memory.high"] = &fstest.MapFile{Data: []byte("800\n")}
	if got := memory(root, math.MaxInt64); got.Tolerated != 100 {
		t.Errorf("with a soft limit below it: %+v", got)
	}
}

func TestOnlyVersion2CountsSockets(t *testing.T) {
	for group, want := range map[string]int64{"0::/\n": 900, "4:memory:/\n": 0} {
		root := fstest.MapFS{
			"proc/self/cgroup":                           {Data: []byte(group)},
			"sys/fs/cgroup/memory.max":                   {Data: []byte("900\n")},
			"sys/fs/cgroup/memory/memory.limit_in_bytes": {Data: []byte("900\n")},
		}
		if got := memory(root, 800); got.WithSockets != want || got.Bytes != 800 {
			t.Errorf("%q: got %+v, want %d with sockets", group, got, want)
		}
	}
}

func TestHiddenControlGroup(t *testing.T) {
	root := fstest.MapFS{
		"proc/meminfo":     {Data: []byte("MemTotal: 8000000 kB\n")},
		"proc/self/cgroup": {Data: []byte("0::/z.service\n")},
	}
	if !memory(root, math.MaxInt64).GroupHidden {
		t.Error("no control group is mounted, but that is not reported")
	}
	if got := memory(root, 1<<30); got.GroupHidden || got.Source != "GOMEMLIMIT" {
		t.Errorf("the operator has named the limit, but got %+v", got)
	}
	root["sys/fs/cgroup/z.service/cgroup.procs"] = &fstest.MapFile{}
	if memory(root, math.MaxInt64).GroupHidden {
		t.Error("a group without a limit is reported as hidden")
	}
}
