package main

import (
	"bufio"
	"context"
	"io"
	"testing"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestRun(t *testing.T) {
	cluster := embedded.StartCluster(t, 1)
	options := client.Options{Servers: cluster.Addresses()}
	c, err := client.Dial(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	shown, out := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, options, out) }()
	lines := bufio.NewScanner(shown)
	expect := func(want string) {
		t.Helper()
		if lines.Scan(); lines.Text() != want {
			t.Errorf("got %q, want %q", lines.Text(), want)
		}
	}
	expect("keeping {Workers:1 Sender:mailer@example.org}: read /settings/mailer: node does not exist")
	if _, err := c.Create(t.Context(), "/settings/mailer", []byte(`{"workers": 8, "sender": "a@example.org"}`),
		client.CreateOptions{Parents: true}); err != nil {
		t.Fatal(err)
	}
	expect("using {Workers:8 Sender:a@example.org}")
	cluster.Expire(c.SessionID() + 1) // the program's session is the next transaction
	expect("using {Workers:8 Sender:a@example.org}")
	if err := c.Delete(t.Context(), "/settings/mailer", client.AnyVersion); err != nil {
		t.Fatal(err)
	}
	expect("keeping {Workers:8 Sender:a@example.org}: read /settings/mailer: node does not exist")
	cancel()
	if err := <-ended; err == nil {
		t.Error("run returned no error")
	}
}
