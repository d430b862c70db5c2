// Command service registers itself, finds its peers, elects one of them, and reloads its settings.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/environment"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func main() {
	address := flag.String("address", "localhost:8080", "where peers reach this instance")
	flag.Parse()
	options, err := environment.Options() // $ZABKEEPER_SERVERS, or localhost:2181
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, options, *address, log.Default()); ctx.Err() == nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, options client.Options, address string, out *log.Logger) error {
	c, err := client.DialService(ctx, options) // if its session expires, the instance registers and campaigns again
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // the servers may be down
		defer cancel()
		_ = c.Close(ctx)
	}()
	ctx, fail := context.WithCancelCause(ctx)
	var all sync.WaitGroup
	defer all.Wait()
	workers := 1
	apply := func(settings struct{ Workers int }, err error) {
		if err != nil {
			out.Println("workers:", workers, "as before:", err)
			return
		}
		workers = settings.Workers
		out.Println("workers:", workers, "from now on")
	}
	all.Go(func() { fail(recipes.Register(ctx, c, "/mailer/peers/"+address, []byte(address))) })
	all.Go(func() {
		for peers, err := range recipes.Members(ctx, c, "/mailer/peers") {
			if err != nil {
				fail(err)
				return
			}
			out.Println("peers:", len(peers))
		}
	})
	all.Go(func() { fail(recipes.Follow(ctx, c, "/settings/mailer", apply)) })

	election := recipes.NewElection(c, "/mailer/leader", recipes.LockOptions{Identifier: address})
	for {
		err := election.Run(ctx, func(ctx context.Context, token int64) error {
			out.Println("leading: true, token", token)
			<-ctx.Done() // the leader's work goes here, and ends with ctx
			return context.Cause(ctx)
		})
		out.Println("leading: false,", err)
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
