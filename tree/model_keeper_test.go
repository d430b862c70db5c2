package tree

import (
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// keeperStep is the model's version of ClickHouse Keeper's writes. A checkStat expects s.limit children.
func (m *model) keeperStep(z int64, s step, session uint64) (string, wire.ErrorCode) {
	n, exists := m.nodes[s.path]
	matches := exists && (s.version == -1 || s.version == n.version)
	switch s.op {
	case wire.OpCreateIfNotExists:
		if s.flags.Sequential() {
			return "", wire.ErrBadArguments
		}
		if exists {
			return s.path, wire.OK
		}
		return m.create(z, s.path, s.data, s.flags, session)
	case wire.OpKeeperCheckNotExists:
		if matches {
			return "", wire.ErrNodeExists
		}
		return "", wire.CheckPath(s.path)
	case wire.OpCheckStat:
		if matches && s.limit != -1 && int(s.limit) != len(m.children(s.path)) {
			return "", wire.ErrBadVersion
		}
		return "", m.check(s.path, s.version)
	}
	if s.path == "/" || s.path == "/zookeeper" {
		return "", wire.ErrBadArguments
	}
	if s.op == wire.OpTryRemove {
		m.delete(z, s.path, s.version)
		return "", wire.OK
	}
	count := uint32(0)
	for path := range m.nodes {
		if strings.HasPrefix(path+"/", s.path+"/") {
			count++
		}
	}
	if count > uint32(s.limit) {
		return "", wire.ErrNotEmpty
	}
	m.deleteRecursive(z, s.path, -1, int(count))
	return "", wire.OK
}
