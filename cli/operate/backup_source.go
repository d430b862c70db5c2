package operate

import (
	"context"
	"path/filepath"
	"time"

	"github.com/zabkeeper/zabkeeper/migration/backup"
)

// load returns the newest state of the cluster, or of the data directory.
func (m *backupMaker) load(ctx context.Context) (l backup.Loaded, err error) {
	if m.data != "" {
		return backup.Load(m.data, time.Time{})
	}
	part, remove, err := m.folder.Unfinished()
	if err != nil {
		return l, err
	}
	defer remove()
	data := filepath.Join(part, "follower")
	f, err := m.join.Follow(ctx, m.env, m.source, data)
	if err != nil {
		return l, err
	}
	if err := f.Close(); err != nil {
		return l, err
	}
	return backup.LoadCommitted(data)
}
