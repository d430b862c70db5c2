// Command settings reads its settings from the tree, and applies changes while it runs.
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

// Settings is the JSON in the node /settings/mailer.
type Settings struct {
	Workers int    `json:"workers"`
	Sender  string `json:"sender"`
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	servers := cmp.Or(os.Getenv("ZABKEEPER_SERVERS"), "localhost:2181")
	if err := run(ctx, strings.Split(servers, ","), os.Stdout); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, servers []string, out io.Writer) error {
	c, err := client.Dial(ctx, client.Options{Servers: servers, RenewSession: true})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close(context.Background()) }()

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
