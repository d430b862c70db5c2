// Queueworker takes entries from a LockingQueue, and prints each step with the entry's data and the claim's token.
//
//	queueworker SERVERS PATH PAUSE_AT
//
// It stops itself with SIGSTOP when it has claimed an entry with the data PAUSE_AT.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func main() {
	servers, path, pauseAt := os.Args[1], os.Args[2], os.Args[3]
	ctx := context.Background()
	session, err := client.DialService(ctx, client.Options{
		Servers:        []string{servers},
		SessionTimeout: 4 * time.Second,
		OnState:        func(client.StateChange) {},
	})
	queue := recipes.NewLockingQueue(session, path)
	for err == nil || errors.Is(err, recipes.ErrSilence) {
		var claim *recipes.Claim
		if claim, err = queue.Take(ctx); err != nil {
			continue
		}
		step := func(name string) { fmt.Println(name, string(claim.Data), claim.Token()) }
		step("took")
		if string(claim.Data) == pauseAt {
			_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
		}
		time.Sleep(20 * time.Millisecond) // the work
		step("done")
		switch err = claim.Ack(ctx); {
		case err == nil:
			step("acknowledged")
		case errors.Is(err, recipes.ErrLost):
			step("lost")
			err = nil
		case errors.Is(err, recipes.ErrUnknown):
			err = nil
		}
	}
	fmt.Println("error", err)
	os.Exit(1)
}
