// Zabkeeper is a coordination service that speaks ZooKeeper's protocol. Programs on many machines use it to share settings, take
// locks and elect a leader. Its servers read a node table, elect their own leader with the bully algorithm, and replicate a tree of
// znodes with Zab.
//
// One binary has the server, a client and the operator's tools:
//
//	zabkeeper serve &
//	zabkeeper create /greeting hello
//	zabkeeper status
//	zabkeeper help
//
// Go programs use the packages [github.com/zabkeeper/zabkeeper/client] and [github.com/zabkeeper/zabkeeper/client/recipes]. Their
// tests can start servers with [github.com/zabkeeper/zabkeeper/embedded].
//
// Like Java, the program accepts certificates with negative serial numbers, which older authorities have issued. The
// directive below repeats a setting of go.mod, because 'go install MODULE@VERSION' ignores that setting in go.mod.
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
	process.HidePassword()
	process.CanReexec = true
	args := os.Args[1:]
	if name := filepath.Base(os.Args[0]); strings.HasSuffix(name, ".sh") { // a link for one of ZooKeeper's scripts
		args = append([]string{name}, args...)
	}
	os.Exit(cli.Execute(args, os.Stdin, os.Stdout, os.Stderr))
}
