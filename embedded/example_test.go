package embedded_test

import (
	"context"
	"fmt"
	"log"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// A server in this process, in memory and on a free port. In a test, Start does the same in one line.
func ExampleNew() {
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

	path, err := zk.Create(ctx, "/job-", nil, client.CreateOptions{Mode: client.ModePersistentSequential})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(path)
	// Output: /job-0000000000
}
