package disk

import (
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// InitialContent is the initial content of a new data directory whose server takes over the data of another program, such as
// ZooKeeper.
type InitialContent struct {
	State    *replica.State // its last record must contain the configuration
	Accepted zxid.Epoch     // the epoch that was promised while the other program ran
	// Ready is called once the state is on disk. Create completes the data directory only if Ready succeeds.
	Ready func() error
}

// Create creates a data directory, which Open can open. If a crash interrupts Create, it may be called again.
func Create(o Options, b *InitialContent) error {
	cfg, err := zab.DecodeConfiguration(b.State.Config)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	fill := func(d *datadir.Dir) error {
		if _, err := WriteStateSnapshot(o.FS, d.SnapDir(), b.State); err != nil {
			return fmt.Errorf("the first snapshot: %w", err)
		}
		l, _, err := wal.Open(o.FS, wal.Options{
			Dir:          d.LogDir(),
			SegmentBytes: o.SegmentBytes,
			ClusterID:    cfg.Cluster,
			Create:       true,
		})
		if err != nil {
			return err
		}
		if err := errors.Join(l.ResetTo(b.State.Zxid, b.State.Chain), l.Close()); err != nil {
			return err
		}
		return b.Ready()
	}
	return datadir.Create(o.FS, o.Dir, datadir.Options{ServerID: o.Server, Incarnation: o.Incarnation, Program: o.Program},
		&datadir.InitialContent{
			Cluster: cfg.Cluster,
			Fill:    fill,
			Meta:    datadir.Meta{Accepted: max(b.Accepted, b.State.Zxid.Epoch()), PromisedTo: o.Server, Config: b.State.ConfigZxid},
		})
}
