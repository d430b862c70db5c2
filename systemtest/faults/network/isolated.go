//go:build linux

package network

import (
	"fmt"
	"os"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// Apart creates a network for machines with these addresses, such as 10.0.0.1/24. The network is connected to nothing
// else, so the caller may choose any addresses. For each machine it returns a command that runs a program there.
func Apart(t testing.TB, addresses ...string) (enter [][]string) {
	t.Helper()
	sweep()
	name := fmt.Sprintf("%s%d.%d", namesPrefix, os.Getpid(), networks.Add(1))
	t.Cleanup(func() { removeNetwork(name) })
	hub := name + "-0"
	processes.Must(t, "ip", "netns", "add", hub)
	processes.Must(t, "ip", "-n", hub, "link", "add", "hub", "type", "bridge")
	processes.Must(t, "ip", "-n", hub, "link", "set", "hub", "up")
	for i, address := range addresses {
		machine, cable := fmt.Sprintf("%s-%d", name, i+1), fmt.Sprintf("cable%d", i+1)
		processes.Must(t, "ip", "netns", "add", machine)
		processes.Must(t, "ip", "-n", hub, "link", "add", cable, "type", "veth", "peer", "name", "inside", "netns", machine)
		processes.Must(t, "ip", "-n", hub, "link", "set", cable, "master", "hub", "up")
		processes.Must(t, "ip", "-n", machine, "address", "add", address, "dev", "inside")
		processes.Must(t, "ip", "-n", machine, "link", "set", "inside", "up")
		processes.Must(t, "ip", "-n", machine, "link", "set", "lo", "up")
		enter = append(enter, []string{"nsenter", "--net=/run/netns/" + machine})
	}
	return enter
}
