// Command settings reads its settings from the tree, and applies changes while it runs.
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

// Settings is the JSON in the node /settings/mailer.
type Settings struct {
	Workers int    `json:"workers"`
	Sender  string `json:"sender"`
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	options, err := environment.Options() // $ZABKEEPER_SERVERS, or localhost:2181
	if err != nil {
		log.Fatal(err)
	}
	if err := run(ctx, options, os.Stdout); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, options client.Options, out io.Writer) error {
	// If the session expires, the watch ends, and Follow sets it again in the new session.
	c, err := client.DialService(ctx, options)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // the servers may be down
		defer cancel()
		_ = c.Close(ctx)
	}()

	current := Settings{Workers: 1, Sender: "mailer@example.org"}
	return recipes.Follow(ctx, c, "/settings/mailer", func(s Settings, err error) {
		if err != nil { // the node does not exist yet, or its JSON is invalid
			_, _ = fmt.Fprintf(out, "keeping %+v: %v\n", current, err)
			return
		}
		current = s
		_, _ = fmt.Fprintf(out, "using %+v\n", current)
	})
}
