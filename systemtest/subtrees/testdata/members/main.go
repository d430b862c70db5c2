// Command members changes the children of /app one by one, and prints the microseconds of CPU time that recipes.Members takes for a
// change. It is built with today's library and with that of a release.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"syscall"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

const changes = 200

func main() {
	ctx := context.Background()
	c, err := client.Dial(ctx, client.Options{Servers: os.Args[1:]})
	check(err)
	done, began := 0, int64(0)
	for members, err := range recipes.Members(ctx, c, "/app") {
		check(err)
		if done == 0 {
			began = cpuMicroseconds()
		}
		if done == changes {
			break
		}
		_, err = c.Set(ctx, members[done%len(members)].Path, []byte("changed"), client.AnyVersion)
		check(err)
		done++
	}
	fmt.Println((cpuMicroseconds() - began) / changes)
	check(c.Close(ctx))
}

func cpuMicroseconds() int64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return (usage.Utime.Nano() + usage.Stime.Nano()) / 1000
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
