// Package roster holds what a server knows about the other servers, and decides which of them it accepts and dials
// (design note "One roster has all facts about other servers"). Four rules decide whether a caller is the server that
// it claims to be (design note "Addresses and settings tell a move from a copy").
//
// A server is identified by its number, by its incarnation, which is the random id of its data directory, and by its
// run, which changes at every start.
//
// There is one record for each server number. It has the server's relation to this one, its addresses, the data directories that have
// used the number, the round trip, and the last problem with its connection. Three methods give a record its life cycle:
//
//   - CheckHello decides about a hello. It may admit the server as a guest, which is a server that is connected without
//     being a member, such as a new server.
//   - SetConfigurations reports the configurations in force, which say who is a member.
//   - ForgetDisconnected forgets the servers that have left. It calls ForgetDepartedServer, the only method that removes a record.
//
// Contract. The package is pure: it reads no clock, takes no lock and writes no log. A Roster is not safe for concurrent
// use. A View never changes, so any goroutine may read it. The number of records and the size of each are limited,
// because any program that reaches a port can make up servers.
package roster
