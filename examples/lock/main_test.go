package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestRun(t *testing.T) {
	options := client.Options{Servers: []string{embedded.Start(t)}}
	var out bytes.Buffer
	for range 2 {
		if err := run(t.Context(), options, &out); err != nil {
			t.Fatal(err)
		}
	}
	if n := strings.Count(out.String(), "writing the report, token "); n != 2 {
		t.Errorf("got %q, want two reports", out.String())
	}
}
