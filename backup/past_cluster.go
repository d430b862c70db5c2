package backup

import (
	"context"
	"errors"
	"fmt"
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

// pastsOf yields the pasts of one server, the shortest first, and then those of the server that reaches back farthest.
func pastsOf(ctx context.Context, r *pull.Reader, report func(string)) func(yield func(past, error) bool) {
	farthest := func(ctx context.Context) (pull.Holdings, error) { return r.HoldingsSince(ctx, time.Time{}) }
	return func(yield func(past, error) bool) {
		for _, ask := range []func(context.Context) (pull.Holdings, error){r.Holdings, farthest} {
			has, err := ask(ctx)
			if err != nil {
				yield(past{}, err)
				return
			}
			reportUnasked(has, report)
			for _, s := range has.Snapshots {
				if !yield(pastOf(ctx, r, has, s), nil) {
					return
				}
			}
		}
	}
}
