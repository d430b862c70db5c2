// Package server is the process of a server: everything between files and flags and a running node. Serve takes four steps:
//
//	Resolve  reads files and flags into a Plan. It has no side effects, so Check, reloads and probes use it, too.
//	listen   opens the ports for probes and operators, which stay open through both phases, stand-in and node.
//	prepare  creates and locks the directories. If they have ZooKeeper's data, the server stands in for that ZooKeeper until
//	         the ensemble continues without any.
//	run      opens the node, and runs it until it fails or a signal ends it.
//
// A Follower is a server inside a command, such as a backup. The package knows nothing of the command line: its caller passes
// in how to reach a cluster, and turns an Error into an exit status.
package server
