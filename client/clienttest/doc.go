// Package clienttest is an in-memory ZooKeeper server for tests of programs that
// use package client. It keeps a real tree, answers in order, and loses connections,
// replies and sessions on demand.
//
// It accepts every session and checks no ACLs. Sessions expire only when a test says
// so. Like ZooKeeper, it has none of zabkeeper's extensions. It answers the client's
// query for them itself, without calling the function set with Decide.
//
// Server.Dial is an Options.Dialer over in-memory pipes, so a whole test can run in
// a testing/synctest bubble. Server.Listen serves real sockets.
//
// A Link cuts one client off from this server, or from a real one.
package clienttest
