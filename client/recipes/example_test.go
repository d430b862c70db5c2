package recipes_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// Only one participant at a time runs the function. Its context ends if the lock is lost.
func ExampleLock_Do() {
	server, err := embedded.New(embedded.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	ctx := context.Background()
	zk, err := client.Dial(ctx, client.Options{Servers: []string{server.Address()}})
	if err != nil {
		log.Fatal(err)
	}
	defer zk.Close(context.WithoutCancel(ctx))

	lock := recipes.NewLock(zk, "/locks/report", recipes.LockOptions{})
	rival := recipes.NewLock(zk, "/locks/report", recipes.LockOptions{})
	err = lock.Do(ctx, func(ctx context.Context, token int64) error {
		_, err := rival.TryAcquire(ctx)
		fmt.Println("the rival must wait:", errors.Is(err, recipes.ErrTaken))
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: the rival must wait: true
}

// The timeout limits only the wait for the lock. The work may take longer.
func ExampleLock_Acquire() {
	server, err := embedded.New(embedded.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	ctx := context.Background()
	zk, err := client.Dial(ctx, client.Options{Servers: []string{server.Address()}})
	if err != nil {
		log.Fatal(err)
	}
	defer zk.Close(context.WithoutCancel(ctx))

	waiting, cancel := context.WithTimeout(ctx, 30*time.Second)
	held, err := recipes.NewLock(zk, "/locks/report", recipes.LockOptions{}).Acquire(waiting)
	cancel()
	if err != nil {
		log.Fatal(err)
	}
	defer held.Release(ctx)
	working, end := held.Context(ctx)
	defer end()

	_, err = zk.Put(working, "/report", []byte("done"), client.CreateOptions{})
	fmt.Println(err)
	// Output: <nil>
}

// An entry stays in the queue until a worker acknowledges it. Here the first worker ends before that.
func ExampleLockingQueue() {
	server, err := embedded.New(embedded.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	ctx := context.Background()
	for _, worker := range []string{"first", "second"} {
		zk, err := client.DialService(ctx, client.Options{Servers: []string{server.Address()}})
		if err != nil {
			log.Fatal(err)
		}
		jobs := recipes.NewLockingQueue(zk, "/jobs")
		if err := jobs.Put(ctx, []byte("mail from the "+worker), recipes.DefaultPriority); err != nil {
			log.Fatal(err)
		}
		claim, err := jobs.Take(ctx)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("the %s worker takes: %s\n", worker, claim.Data)
		if worker == "second" {
			fmt.Println("acknowledged:", claim.Ack(ctx) == nil)
		}
		zk.Close(ctx)
	}
	// Output:
	// the first worker takes: mail from the first
	// the second worker takes: mail from the first
	// acknowledged: true
}

func ExampleCounter() {
	server, err := embedded.New(embedded.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	ctx := context.Background()
	zk, err := client.Dial(ctx, client.Options{Servers: []string{server.Address()}})
	if err != nil {
		log.Fatal(err)
	}
	defer zk.Close(context.WithoutCancel(ctx))

	visits := recipes.NewCounter(zk, "/visits")
	for range 2 {
		sum, err := visits.Add(ctx, 5)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(sum)
	}
	// Output:
	// 5
	// 10
}
