package machine

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestOneCoreAtMost(t *testing.T) {
	for _, c := range []struct {
		group, file, text string
		want              bool
	}{
		{"0::/", "cpu.max", "25000 100000", true},
		{"0::/", "cpu.max", "100000 100000", true},
		{"0::/", "cpu.max", "150000 100000", false},
		{"0::/", "cpu.max", "max 100000", false},
		{"0::/a/b", "a/cpu.max", "50000 100000", true},
		{"5:cpu,cpuacct:/docker/a", "cpu/cpu.cfs_quota_us", "25000", true},
		{"5:cpu,cpuacct:/docker/a", "cpu/cpu.cfs_quota_us", "-1", false},
		{"5:cpuset:/a", "cpu/a/cpu.cfs_quota_us", "25000", false},
	} {
		root := fstest.MapFS{
			"proc/self/cgroup":                    {Data: []byte(c.group)},
			"sys/fs/cgroup/cpu/cpu.cfs_period_us": {Data: []byte("100000")},
			"sys/fs/cgroup/" + c.file:             {Data: []byte(c.text)},
		}
		require.Equal(t, c.want, hasOneCoreAtMost(root), "%+v", c)
	}
}
