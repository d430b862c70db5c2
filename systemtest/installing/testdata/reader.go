// Command reader is a small service. It reads a protected znode all the time, names each of its sessions, and ends at the first error.
package main

import (
	"context"
	"log"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/environment"
)

func main() {
	ctx := context.Background()
	options, err := environment.Options()
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.DialService(ctx, options)
	if err != nil {
		log.Fatal(err)
	}
	for session := int64(0); ; {
		before := c.SessionID()
		if _, _, err := c.Get(ctx, "/private"); err != nil {
			log.Fatal(err)
		}
		if before != 0 && before != session {
			session = before
			log.Printf("reading in session %#x", session)
		}
	}
}
