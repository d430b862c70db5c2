// Command shards spreads twelve partitions of jobs over its instances. Each partition has one owner, which records its progress.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/environment"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func main() {
	name := flag.String("name", "a", "name of this instance: unique, and the same after a restart")
	partitions := flag.Int("partitions", 12, "how many partitions there are, the same for all instances")
	pause := flag.Duration("pause", time.Second, "the time between two jobs of a partition")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	options, err := environment.Options()
	if err == nil {
		err = run(ctx, options, *name, *partitions, *pause, logJob)
	}
	if !errors.Is(err, context.Canceled) {
		slog.Error("ended", "error", err)
		os.Exit(1)
	}
}

// A job may be repeated when its partition moves. Whatever it writes to should refuse a lower token than it has seen.
type job func(partition, offset int, token int64) error

func logJob(partition, offset int, token int64) error {
	slog.Info("job", "partition", partition, "offset", offset, "token", token)
	return nil
}

func run(ctx context.Context, options client.Options, name string, partitions int, pause time.Duration, do job) error {
	c, err := client.DialService(ctx, options)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // the servers may be down
		defer cancel()
		_ = c.Close(ctx)
	}()
	return recipes.NewShards(c, "/jobs/shards", partitions, name).Run(ctx, func(ctx context.Context, partition int, token int64) error {
		for {
			// With this context, Update writes only while the instance owns the partition.
			err := recipes.Update(ctx, c, "/jobs/offsets/"+strconv.Itoa(partition), func(data []byte) ([]byte, error) {
				offset, err := strconv.Atoi(cmp.Or(string(data), "0"))
				if err != nil {
					return nil, err
				}
				return []byte(strconv.Itoa(offset + 1)), do(partition, offset, token)
			})
			if err != nil && ctx.Err() == nil { // if it were returned, one bad partition would end every instance in turn
				slog.Warn("job failed; trying again", "partition", partition, "error", err)
			}
			select {
			case <-time.After(pause):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	})
}
