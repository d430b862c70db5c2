package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

// singleServer is for the measures of a start. Three servers would compete for the processors while they start.
var singleServer = options{size: 1}

// earlySnapshots gives ZooKeeper zabkeeper's default. With its own, it would take gigabytes of writes to cause a snapshot.
var earlySnapshots = options{size: 1, extraSettings: "snapSizeLimitInKb=65536\n"}

// takeStartAlone measures how long a single server with ten million znodes takes to start after kill -9.
func takeStartAlone(ctx context.Context, l *lab, peer string, add func(values)) error {
	return l.withEnsemble(ctx, peer, singleServer, func(e *ensemble) error {
		znodes := l.plan.scaled(10 * million)
		if err := withClients(ctx, e, func(c *clients) error { return createMany(ctx, c.sessions[0], znodes) }); err != nil {
			return err
		}
		return l.inRounds(add, func() (values, error) {
			took, err := e.restart(ctx)
			return values{"start-alone": took.Seconds()}, err
		})
	})
}

// restart kills the servers, and returns the time from their launch to the first write.
func (e *ensemble) restart(ctx context.Context) (time.Duration, error) {
	for _, s := range e.servers {
		s.Kill()
	}
	return e.timeToFirstWrite(ctx)
}

// history is what a server does before it is killed.
type history struct {
	id, title string
	run       func(context.Context, *plan, *clients) error
}

var histories = []history{
	{"after-rest", "after a snapshot at rest", snapshotAtRest},
	{"after-writes", "after a snapshot under writes", snapshotUnderWrites},
	{"after-multis", "after 400,000 multis", churn},
}

func startRows() []tableRow {
	list := []tableRow{{id: "start-alone", measure: "start-alone", title: "10,000,000 znodes", unit: "s", digits: 1, lowerIsBetter: true}}
	for _, h := range histories {
		title := "1,000,000 " + h.title
		list = append(list,
			tableRow{id: h.id, measure: "start-after", title: title, unit: "s", digits: 2, lowerIsBetter: true, scale: "time"},
			tableRow{id: h.id + "-memory", measure: "start-after", title: title + ": memory", unit: "MB", lowerIsBetter: true,
				scale: "memory"})
	}
	return list
}

// takeStartAfter measures the time and the peak memory of a start with a million znodes, after each of the histories.
func takeStartAfter(ctx context.Context, l *lab, peer string, add func(values)) error {
	return l.withEnsemble(ctx, peer, earlySnapshots, func(e *ensemble) error {
		znodes := l.plan.scaled(million)
		if err := withClients(ctx, e, func(c *clients) error { return createTables(ctx, c.sessions[0], znodes) }); err != nil {
			return err
		}
		return l.inRounds(add, func() (values, error) {
			v := values{}
			for _, h := range histories {
				if err := h.measure(ctx, &l.plan, e, v); err != nil {
					return nil, fmt.Errorf("start %s: %w", h.title, err)
				}
			}
			return v, nil
		})
	})
}

func (h history) measure(ctx context.Context, p *plan, e *ensemble, v values) error {
	if err := withClients(ctx, e, func(c *clients) error { return h.run(ctx, p, c) }); err != nil {
		return err
	}
	took, err := e.restart(ctx)
	if err != nil {
		return err
	}
	v[h.id] = took.Seconds()
	v[h.id+"-memory"], err = e.peakMemory()
	return err
}

// The million znodes are the parts of tables, with paths as long as ClickHouse's.
const tables = 100

func tablePath(table int) string {
	return fmt.Sprintf("/table-%02d-%s", table, strings.Repeat("x", 130))
}

func partsPath(table int) string { return tablePath(table) + "/parts" }

func createTables(ctx context.Context, c *client.Client, znodes int) error {
	return inParallel(tables, func(table int) error {
		for _, path := range []string{tablePath(table), partsPath(table)} {
			if _, err := c.Create(ctx, path, nil, client.CreateOptions{}); err != nil {
				return err
			}
		}
		return createChildren(ctx, c, znodes/tables, func(i int) string { return fmt.Sprintf("%s/%d", partsPath(table), i) })
	})
}

func snapshotAtRest(ctx context.Context, _ *plan, c *clients) error { return c.snapshot(ctx, nil) }

// snapshotUnderWrites keeps changing the parents of all parts.
func snapshotUnderWrites(ctx context.Context, _ *plan, c *clients) error {
	ops := new(client.Ops)
	for table := range tables {
		ops.Set(partsPath(table), nil, -1)
	}
	return c.snapshot(ctx, ops)
}

// snapshot writes large values until the server begins a snapshot, and waits until the snapshot is written. While it waits, it
// repeats the multi meanwhile, unless that is nil.
func (c *clients) snapshot(ctx context.Context, meanwhile *client.Ops) error {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	server := c.ensemble.servers[0]
	if err := poll(ctx, "the end of an earlier snapshot", func() bool { return !writesSnapshot(server) }); err != nil {
		return err
	}
	largeValue := make([]byte, 1_000_000)
	for !writesSnapshot(server) {
		if _, err := c.sessions[0].Set(ctx, benchNode, largeValue, -1); err != nil {
			return err
		}
	}
	var failed error
	err := poll(ctx, "the end of the snapshot", func() bool {
		if meanwhile != nil {
			_, failed = c.sessions[0].Multi(ctx, meanwhile)
		}
		return failed != nil || !writesSnapshot(server)
	})
	return errors.Join(err, failed)
}

// churn makes multis that create four parts and delete them. After 400,000, it goes on until it sees a snapshot being written,
// because a start then has the most to replay.
func churn(ctx context.Context, p *plan, c *clients) error {
	const (
		usualCount = 400_000
		batchSize  = 1000
	)
	multis := p.scaled(usualCount)
	for done := 0; done < multis || !writesSnapshot(c.ensemble.servers[0]); done += batchSize {
		if done > multis+usualCount {
			return fmt.Errorf("no snapshot was seen during %d further multis", usualCount)
		}
		err := inParallel(tables, func(table int) (err error) {
			ops := new(client.Ops)
			for i := range 4 {
				path := fmt.Sprintf("%s/new-%d", partsPath(table), i)
				ops.Create(path, newValue(), client.CreateOptions{}).Delete(path, -1)
			}
			for i := 0; i < batchSize/tables && err == nil; i++ {
				_, err = c.sessions[0].Multi(ctx, ops)
			}
			return err
		})
		if err != nil {
			return err
		}
		if err := purgeSnapshots(c.ensemble.servers[0].Data); err != nil {
			return err
		}
	}
	return nil
}

// purgeSnapshots deletes all but the newest snapshots that ZooKeeper has in a data directory. It does that itself only once an hour,
// and with earlySnapshots it writes more than 30 GB of them during churn. zabkeeper keeps its snapshots elsewhere.
func purgeSnapshots(dataDir string) error {
	const retained = 3 // as autopurge.snapRetainCount
	names, err := filepath.Glob(filepath.Join(dataDir, "version-2", "snapshot.*"))
	if err != nil {
		return err
	}
	// A name ends in a zxid without leading zeros.
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	for _, name := range names[:max(0, len(names)-retained)] {
		if err := os.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) { // ZooKeeper purges after a start, too
			return err
		}
	}
	return nil
}
