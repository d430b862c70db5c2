// Program cost runs a load on three servers in one goroutine, with a virtual clock and without sockets or disks. The
// same arguments always cause the same steps, so compare.sh can count the instructions of these steps, even on a busy
// machine.
//
//	cost set|create|get|mix|list CONNECTIONS IN-FLIGHT ROUNDS
//
// Contract: this folder must also build when it is copied into the source of the last release.
package main

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// calls counts what would be system calls.
var calls systemCalls

type systemCalls struct{ frames, sends, syncs int }

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "cost:", err)
		os.Exit(2)
	}
}

func main() {
	var l load
	var rounds int
	_, err := fmt.Sscan(strings.Join(os.Args[1:], " "), &l.kind, &l.connections, &l.inFlight, &rounds)
	must(err)

	for id := zxid.ServerID(1); id <= 3; id++ {
		servers = append(servers, startServer(id))
	}
	for ; now < 2*time.Second; now += 5 * time.Millisecond {
		runUntilIdle()
	}
	discard = true
	l.prepare()
	l.warmUp()

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	calls = systemCalls{}
	l.run(rounds)
	runtime.ReadMemStats(&after)
	requests := float64(max(1, rounds*l.connections*l.inFlight))
	_, err = fmt.Fprintf(os.Stdout, "%.2f allocations, %.3f frames, %.3f sends, %.4f syncs\n", float64(after.Mallocs-before.Mallocs)/requests,
		float64(calls.frames)/requests, float64(calls.sends)/requests, float64(calls.syncs)/requests)
	must(err)
}
