package operate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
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
	proof, err := f.Confirm(ctx)
	if err = errors.Join(err, f.Close()); err != nil { // first, so that there is only one tree in memory
		return l, err
	}
	if l, err = backup.LoadCommitted(data); err == nil && l.Zxid < proof.Zxid {
		err = fmt.Errorf("the follower's files end at %s, before %s; try again", l.Zxid, proof.Zxid)
	}
	l.Confirmed = proof.At
	return l, err
}

// check returns the folder's backups, and an error if a backup of the state could displace those of a lost cluster.
func (m *backupMaker) check(ctx context.Context, state backup.Loaded) ([]backup.Kept, error) {
	list, err := m.folder.List(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err = state.Follows(list); err != nil && m.every == 0 && m.keep == 0 {
		sayBackup(m.env)(fmt.Sprintf("warning: %v; name the backup when you restore one", backup.ErrOtherCluster))
		return list, nil
	}
	return list, err
}
