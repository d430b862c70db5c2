package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// openPast returns a reader of a cluster's snapshots and log. The advice is for servers that cannot send those.
func openPast(ctx context.Context, cluster remote.Cluster, advice string) (*pull.Reader, error) {
	r, err := pull.Open(ctx, cluster, pull.Options{})
	if errors.Is(err, pull.ErrUnsupported) {
		err = fmt.Errorf("%w; %s", err, advice)
	}
	return r, err
}

// reportUnasked says if servers were left out whose logs may reach back further.
func reportUnasked(has pull.Holdings, report func(string)) {
	if has.Unasked > 0 {
		report(fmt.Sprintf("%s could not be asked, and may have an older log", wording.Plural(has.Unasked, "server")))
	}
}

// pastOf returns the past that begins with one of the snapshots of a server.
func pastOf(ctx context.Context, r *pull.Reader, has pull.Holdings, s pull.Snapshot) past {
	return past{
		base: s.Zxid,
		at:   s.At,
		load: func() (*replica.State, error) { return r.State(ctx, s) },
		records: func(state *replica.State, fn func(record.Record) error) error {
			return r.Records(ctx, wal.Position{Zxid: state.Zxid, Chain: state.Chain}, has.Head.Zxid, func(records []record.Record) error {
				for _, next := range records {
					if err := fn(next); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
}

// pastsOf yields the shortest past that suits, and then those of the server that reaches back farthest, the longest first.
func pastsOf(ctx context.Context, r *pull.Reader, suits func(past) bool, report func(string)) iter.Seq2[past, error] {
	shortest := func(has pull.Holdings) int {
		return slices.IndexFunc(has.Snapshots, func(s pull.Snapshot) bool { return suits(pastOf(ctx, r, has, s)) })
	}
	return func(yield func(past, error) bool) {
		near, err := r.Holdings(ctx)
		if i := shortest(near); err == nil && i >= 0 && !yield(pastOf(ctx, r, near, near.Snapshots[i]), nil) {
			return
		}
		var far pull.Holdings
		if err == nil {
			far, err = r.HoldingsSince(ctx, time.Time{})
		}
		if err != nil {
			yield(past{}, err)
			return
		}
		reportUnasked(far, report)
		if i := shortest(far); shortest(near) < 0 && i >= 0 && !yield(pastOf(ctx, r, far, far.Snapshots[i]), nil) {
			return
		}
		for _, s := range slices.Backward(far.Snapshots) {
			if !yield(pastOf(ctx, r, far, s), nil) {
				return
			}
		}
	}
}
