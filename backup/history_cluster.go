package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// historyAttemptsMax limits how often AskHistory goes on from another snapshot, because a busy cluster may remove its log
// faster than a slow link carries it.
const historyAttemptsMax = 4

// AskHistory is ReadHistory for a running cluster. It replays the records as they arrive, from the newest snapshot before
// filter.Since, and writes no file. The function 'report' gets texts for people on how far back it could see.
func AskHistory(ctx context.Context, cluster remote.Cluster, filter *HistoryFilter, visit func(*HistoryEntry) error, report func(string)) error {
	r, err := openPast(ctx, cluster, "name a server's data directory, or a continuous backup")
	if err != nil {
		return err
	}
	defer r.Close()
	replay := &historyReplay{filter: filter, visit: visit}
	for attempt := 1; ; attempt++ {
		has, err := r.HoldingsSince(ctx, filter.Since)
		if err != nil {
			return err
		}
		start, reaches := has.Before(filter.Since)
		if attempt == historyAttemptsMax { // it will be removed last
			start = has.Snapshots[0]
		}
		switch {
		case attempt == 1:
			report(describeReach(filter.Since, has.Snapshots[len(has.Snapshots)-1], reaches))
			reportUnasked(has, report)
		case start.Zxid > replay.last && !start.At.Before(filter.Since):
			report(fmt.Sprintf("warning: transactions are missing, because the servers have removed them meanwhile; the history goes on %s",
				describeStart(start.Zxid, start.At)))
		}
		err = replay.run(pastOf(ctx, r, has, start))
		if !errors.Is(err, pull.ErrRemoved) || attempt == historyAttemptsMax {
			return err
		}
	}
}

func describeReach(since time.Time, oldest pull.Snapshot, reaches bool) string {
	from := FormatTime(since.Truncate(time.Second))
	switch {
	case oldest.Zxid == 0:
		return fmt.Sprintf("the history since %s; the servers' log reaches back to the cluster's first transaction", from)
	case reaches:
		return fmt.Sprintf("the history since %s; the servers' log begins %s", from, describeStart(oldest.Zxid, oldest.At))
	}
	return fmt.Sprintf("the servers' log does not reach back to %s; it begins only %s. A continuous backup may have more",
		from, describeStart(oldest.Zxid, oldest.At))
}

// historyReplay passes on the entries of consecutive pasts, which may overlap.
type historyReplay struct {
	filter *HistoryFilter
	visit  func(*HistoryEntry) error
	last   zxid.Zxid // the last record that it has seen
}

func (h *historyReplay) run(p past) error {
	state, err := p.load()
	if err != nil {
		return err
	}
	state.Watches = tree.NewWatchRegistry() // without a registry, results lack the names of new znodes
	reader := &historyReader{clients: map[uint64]tree.Client{}}
	errEnough := errors.New("enough")
	err = p.records(state, func(r record.Record) error {
		_, res, err := applyKnown(state, r)
		if err != nil {
			return err
		}
		e := reader.entry(r, res)
		if until := h.filter.Until; !until.IsZero() && time.UnixMilli(e.TimeMs).Sub(until) > stepBackMax {
			return errEnough
		}
		if r.Zxid <= h.last {
			return nil
		}
		if h.last = r.Zxid; h.filter.matches(e) {
			return h.visit(e)
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}
