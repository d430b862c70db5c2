// Package server turns files and flags into a running node, and runs the server's process. Serve takes four steps:
//
//	Resolve  reads files and flags into a Plan. It has no side effects, so Check, reloads and probes use it, too.
//	listen   opens the ports for probes and operators, which stay open while the server stands in for a ZooKeeper
//	         (see the next step) and while the node runs.
//	prepare  creates and locks the directories. If they have ZooKeeper's data, the server stands in for that ZooKeeper until
//	         the ensemble continues without any ZooKeeper.
//	run      opens the node, and runs it until it fails or a signal ends it.
//
// The type Follower is not a follower in Zab's sense, but a temporary server without a vote inside a command, such as a
// backup.
//
// The package knows nothing of the command line: its caller passes in how to reach a cluster, and turns an Error into
// an exit status.
package server
