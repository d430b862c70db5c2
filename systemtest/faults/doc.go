// Package faults runs clusters of real zabkeeper processes and injects faults while clients write: killed and paused
// servers, broken networks and disks, damaged and emptied data directories. Afterwards every server must have every
// acknowledged write, in order, and all servers must have the same history.
//
// Each of the scenarios 1 to 29 repeats one fault for a while, then heals everything, and all servers must serve again. A run with
// fewer than 100 answered operations a second is invalid, and fails. What clients saw is checked (package history), and
// compared with the servers' own histories. Scenarios 25 to 29 have a light load, and demand progress while a condition
// lasts: distance, narrow or lossy links, a disk that hangs, names that do not resolve. They need root.
//
// Scenario 30 combines them, and is meant for long runs. One cluster has TLS, memory limits and a continuous backup. In each
// round, two servers join or leave, the leader loses its vote and gets it back, a client fills the tree or the tree is freed,
// the certificates are renewed, and the backup is killed. The faults of other scenarios are injected during and between these
// operations. A command may fail then, but one that reports success must have had its effect. After each round, the load is
// checked, and the backup is restored into a new server and compared with the cluster. The last round is always completed.
//
//	go test ./systemtest/faults -run .                              all but scenario 30, each for a short time
//	go test ./systemtest/faults -run Scenario/^07 -duration 60s -v  one scenario
//
// Another -seed makes another run. The scenarios use what the system offers:
//
//	cuts and loss        a network namespace for each server, with nft rules
//	delay, bandwidth     a switch in the test's process, which connects TAP devices; many kernels lack netem
//	power cut            ext4 on a loop device, shut down without flushing its journal, then mounted again. Servers are
//	                     stopped first, because a sync in progress could wrongly succeed
//	full disk            the same file system, filled
//	failing, slow syncs  a sparse image on a full memory file system; strace attached to the running server
//	CPU, memory          cgroups
//
// These need root on Linux and what install_tools.sh installs. A scenario that needs more than the machine can do is
// skipped, with the reason. Names of namespaces, mounts and cgroups contain the id of the process that made them, so
// runs do not disturb each other; each run also removes what an aborted one left.
//
// Without root, a proxy in front of each port for other servers cuts the links. The node table then has the proxies'
// addresses, and each server listens at the addresses in its settings server_address and leader_address.
//
// An unexpected election does not fail a scenario if a server logged that the machine had given it no CPU time for a
// while.
package faults
