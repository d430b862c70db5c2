// Package resources finds out how much this machine, container or user allows the process to use.
//
// Contract: the functions read only what the operating system reports. They never fail: if the system reports nothing,
// they return 0, which means unknown or unlimited.
package resources

// reservedDescriptors is how many files and connections a program needs for itself: for a server, these are its log, snapshots, links to
// other servers, and the admin port.
const reservedDescriptors = 100

// FitClients lowers the limit on the number of clients, so that enough file descriptors remain for the program's own
// needs. Each client uses perClient descriptors. A limit of 0 means no limit.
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
