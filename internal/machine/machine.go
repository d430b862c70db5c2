// Package machine finds out how much this machine, container or user allows the process to use.
//
// Contract: the functions read only what the operating system reports. They never fail: without an answer they
// return 0, which means unknown or unlimited.
package machine

// ownDescriptors is how many files and connections a program needs for itself: a server its log, snapshots, links to
// other servers, and the admin port.
const ownDescriptors = 100

// FitClients lowers the maximum number of clients, each of which needs this many descriptors, so that the program keeps
// those that it needs for itself. 0 means no limit.
func FitClients(most, each int) int { return fitClients(most, each, Descriptors()) }

func fitClients(most, each, descriptors int) int {
	if descriptors == 0 {
		return most
	}
	free := (descriptors - min(ownDescriptors, descriptors/2)) / each
	if most == 0 {
		return free
	}
	return min(most, free)
}
