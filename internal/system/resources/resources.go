// Package resources finds out how much this machine, container or user allows the process to use.
//
// Contract: the functions read only what the operating system reports. They never fail: without an answer they
// return 0, which means unknown or unlimited.
package resources

// reservedDescriptors is how many files and connections a program needs for itself: for a server, these are its log, snapshots, links to
// other servers, and the admin port.
const reservedDescriptors = 100

// FitClients lowers the maximum number of clients, each of which needs perClient descriptors, so that the program keeps
// those that it needs for itself. 0 means no limit.
func FitClients(limit, perClient int) int { return fitClients(limit, perClient, Descriptors()) }

func fitClients(limit, perClient, descriptors int) int {
	if descriptors == 0 {
		return limit
	}
	free := (descriptors - min(reservedDescriptors, descriptors/2)) / perClient
	if limit == 0 {
		return free
	}
	return min(limit, free)
}
