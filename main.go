// Command zabkeeper is a coordination service that speaks ZooKeeper's
// protocol: servers, clients and tools in one binary.
//
// Older certificate authorities have negative serial numbers, which Java accepts. go.mod has the same setting for the tests, but
// 'go install MODULE@VERSION' ignores it there.
//
//go:debug x509negativeserial=1
package main

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/zabkeeper/zabkeeper/cli"
	"github.com/zabkeeper/zabkeeper/internal/process"
)

func main() {
	process.CanReexec = true
	args := os.Args[1:]
	if name := filepath.Base(os.Args[0]); strings.HasSuffix(name, ".sh") { // a link for one of ZooKeeper's scripts
		args = append([]string{name}, args...)
	}
	os.Exit(cli.Execute(args, os.Stdin, os.Stdout, os.Stderr))
}
