package webpage

import (
	"fmt"
	"os"
	"syscall"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// inOwnNetwork is the environment variable that tells this program that enterOwnNetwork has started it.
const inOwnNetwork = "ZABKEEPER_TEST_OWN_NETWORK"

// enterOwnNetwork starts this program again in a network namespace of its own, if it may create one. Chromium fails the requests
// that wait for a connection whenever any address of the machine changes, and the tests of network faults add addresses.
func enterOwnNetwork() error {
	if os.Getenv(inOwnNetwork) != "" || !mayCreateNetwork() {
		return nil
	}
	if os.Getenv("ZABKEEPER_TEST_PROGRAM") == "" { // processes.Main then builds the program, and cannot download anything there
		if _, err := processes.Command("", "go", "mod", "download"); err != nil {
			return err
		}
	}
	command := append([]string{"env", inOwnNetwork + "=yes", "unshare", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)
	return fmt.Errorf("entering a network namespace: %w", syscall.Exec("/usr/bin/env", command, os.Environ()))
}

func mayCreateNetwork() bool {
	if processes.Lacking("unshare", "ip") != "" {
		return false
	}
	_, err := processes.Command("", "unshare", "--net", "ip", "link", "set", "lo", "up")
	return err == nil
}
