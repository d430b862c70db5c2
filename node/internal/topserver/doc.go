// Package topserver is the servers' side of 'zabkeeper top' and 'zabkeeper trace'. It measures what the clients of a cluster
// do, ends sessions, throttles clients, fetches the messages that the servers have recorded, and compares their settings.
//
// Package top has the requests and answers. The Server that gets a request asks the other members, and answers for the
// cluster.
//
// Contract.
//
//   - A client gets an answer only if it is an operator, which the gate in package auth decides. A server that asks
//     another server gets an answer only if it is a member of the cluster.
//   - An operator can create a token, with which the web page of any member shows a browser the reports, and which
//     client owns an ephemeral znode.
//   - A request needs no session, and a report needs no leader.
//   - Every wait has a bound. A server that fails to answer is named in the answer, which has all the rest.
//   - Memory is bounded, and so is the time for which the state is locked. Large numbers are estimated from samples.
//   - Paths and identities are as clients wrote them. The caller makes them printable.
package topserver
