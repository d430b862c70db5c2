// Package join gets a new server its place in a running cluster (see docs/operate/members.md).
//
//	FindSeed        finds a server of the cluster that answers: the Seed.
//	RequestAssignment  turns a Request into an Assignment: a number, an address, the members and a token.
//	Files        stores the place in and beside the data directory, for later starts.
//	FindStopped  finds the directory of an earlier run of the same command, if the user names none.
//	CreateToken       creates the token that admits one server.
//
// The package reads no settings, and starts no server.
package join
