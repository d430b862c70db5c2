package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// past is a snapshot, and all records after it.
type past struct {
	base  zxid.Zxid // of the snapshot; 0 for the empty state before the first record
	at    time.Time // none of the snapshot's transactions is later; zero if that is unknown
	begun time.Time // as in cut
	load  func() (*replica.State, error)
	// records passes on the records that continue the loaded state. The function must apply each to that state.
	records func(*replica.State, func(record.Record) error) error
}

func eachPast(list ...past) iter.Seq2[past, error] {
	return func(yield func(past, error) bool) {
		for _, p := range list {
			if !yield(p, nil) {
				return
			}
		}
	}
}

// applyKnown applies a record, unless only a later version understands it. The results are nil if it is no transaction.
func applyKnown(s *replica.State, r record.Record) (*tree.Transaction, *tree.Result, error) {
	if err := disk.CheckRecordFormatSupported(r); err != nil {
		return nil, nil, err
	}
	txn, res := s.Apply(r, nil)
	if r.Kind != record.Transaction {
		return nil, nil, s.Err()
	}
	return txn, res, s.Err()
}

// pasts returns the pasts of a folder, the shortest first. If the argument 'name' is not empty, only that backup counts.
// Otherwise, only those of the given cluster do.
func (f *Folder) pasts(ctx context.Context, name, cluster string) ([]past, error) {
	if name != "" {
		dir, err := f.fetch(ctx, name)
		if err != nil {
			return nil, err
		}
		return pastsIn(dir)
	}
	list, err := f.List(ctx)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 && f.bucket == nil {
		return pastsIn(f.dir)
	}
	list = slices.DeleteFunc(ofCluster(list, cluster), func(k Kept) bool { return !k.continuous })
	if len(list) == 0 {
		return nil, fmt.Errorf("%s has no continuous backup of this cluster; for other backups, use 'zabkeeper backup restore --path'", f.address)
	}
	if err := f.checkNotRolledBack(list); err != nil {
		return nil, err
	}
	var pasts []past
	var fetch []func() (string, error)
	for i, k := range list {
		if i > 0 && k.end < list[i-1].Zxid { // a gap
			break
		}
		fetch = append(fetch, sync.OnceValues(func() (string, error) { return f.fetch(ctx, k.name) }))
		pasts = append(pasts, past{
			base:  k.Zxid,
			at:    k.Made,
			begun: k.Made,
			load: func() (*replica.State, error) {
				dir, err := fetch[i]()
				if err != nil {
					return nil, err
				}
				return readSnapshot(dir, k.Zxid)
			},
			records: func(s *replica.State, fn func(record.Record) error) (err error) {
				for n := i; n >= 0 && err == nil; n-- {
					var dir string
					if dir, err = fetch[n](); err == nil {
						err = recordsAfter(dir, s, fn)
					}
				}
				return err
			},
		})
	}
	return pasts, nil
}

// pastsIn returns the pasts of a backup or a data directory, the shortest first. The log may not reach back to all.
func pastsIn(dir string) (pasts []past, _ error) {
	if err := dirowner.CheckLog(dir); err != nil {
		return nil, err
	}
	list, err := snapshot.List(vfs.OS{}, filepath.Join(dir, snapshotDir))
	if err != nil {
		return nil, fmt.Errorf("%s is neither a backup nor the data directory of a server: %w", dir, err)
	}
	if len(list) == 0 || datadir.IsUsed(vfs.OS{}, dir) { // a server's log may still have its first record
		list = append(list, snapshot.Info{})
	}
	for _, info := range list {
		var at time.Time
		if info.Zxid != 0 {
			at = savedAt(dir, info, time.Time{})
		}
		pasts = append(pasts, past{
			base:    info.Zxid,
			at:      at,
			load:    func() (*replica.State, error) { return readSnapshot(dir, info.Zxid) },
			records: func(s *replica.State, fn func(record.Record) error) error { return recordsAfter(dir, s, fn) },
		})
	}
	return pasts, nil
}

func readSnapshot(dir string, z zxid.Zxid) (*replica.State, error) {
	if z == 0 {
		return replica.NewState(), nil
	}
	return disk.ReadSnapshotState(vfs.OS{}, filepath.Join(dir, snapshotDir), snapshot.Name(z), tree.OneByOne)
}

// errMissing says that a log does not reach back to the state that it should continue.
var errMissing = errors.New("are missing")

func errMissingTransactions(after, next zxid.Zxid) error {
	return fmt.Errorf("the transactions after %s %w; the next ones begin at %s", after, errMissing, next)
}

// checkContinues returns an error unless a record is the next one of a state.
func checkContinues(s *replica.State, r record.Record) error {
	if !r.Zxid.Follows(s.Zxid) {
		return errMissingTransactions(s.Zxid, r.Zxid)
	}
	if record.NextChain(s.Chain, r.Zxid, r.Kind, r.Body()) != r.Chain {
		return fmt.Errorf("%s: %w", r.Zxid, errOtherHistory)
	}
	return nil
}

func recordsAfter(dir string, s *replica.State, fn func(record.Record) error) error {
	base, err := source{dir: dir}.eachRecord(func(r record.Record) error {
		if r.Zxid <= s.Zxid {
			return nil
		}
		if err := checkContinues(s, r); err != nil {
			return err
		}
		return fn(r)
	})
	if err == nil && base > s.Zxid {
		return errMissingTransactions(s.Zxid, base+1)
	}
	return err
}
