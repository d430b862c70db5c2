// Command lock writes a report on one machine at a time.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/environment"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	options, err := environment.Options() // $ZABKEEPER_SERVERS, or localhost:2181
	if err != nil {
		log.Fatal(err)
	}
	if err := run(ctx, options, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, options client.Options, out io.Writer) error {
	c, err := client.DialService(ctx, options) // after an expiry, it has a new session, but no lock
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // the servers may be down
		defer cancel()
		_ = c.Close(ctx)
	}()

	lock := recipes.NewLock(c, "/locks/report", recipes.LockOptions{Identifier: "report"})
	return lock.Do(ctx, func(ctx context.Context, token int64) error {
		// Only one program gets here at a time. ctx is canceled if the lock is lost.
		return writeReport(ctx, token, out)
	})
}

// writeReport does the work. If it writes to a store, the store should refuse a token lower than
// the highest it has seen. Then not even a machine that was suspended can do harm.
func writeReport(ctx context.Context, token int64, out io.Writer) error {
	if _, err := fmt.Fprintf(out, "writing the report, token %d\n", token); err != nil {
		return err
	}
	return ctx.Err()
}
