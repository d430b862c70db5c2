// Command lock writes a report on one machine at a time.
package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	servers := cmp.Or(os.Getenv("ZABKEEPER_SERVERS"), "localhost:2181")
	if err := run(ctx, strings.Split(servers, ","), os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, servers []string, out io.Writer) error {
	c, err := client.Dial(ctx, client.Options{Servers: servers, RenewSession: true})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close(context.Background()) }()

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
