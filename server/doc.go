// Package server turns files and flags into a running node, and runs the server's process. Data flows one way:
//
//	Flags    are what the user has typed. Nothing changes them.
//	Plan     is what they and the files mean. Resolve has no side effects, so Check, reloads and probes use it, too.
//	process  is a plan that runs, with the state that it gathers on the way.
//
// Serve takes four steps:
//
//	resolve  makes the plan. A server with --join asks its cluster for a place, and resolves again (join.go).
//	listen   opens the ports for probes and operators, which stay open while the server stands in for a ZooKeeper
//	         (see the next step) and while the node runs.
//	prepare  creates and locks the directories. If they have ZooKeeper's data, the server stands in for that ZooKeeper until
//	         the ensemble continues without any ZooKeeper.
//	run      opens the node, and runs it until it fails or a signal ends it.
//
// The packages below it have one job each:
//
//	launch                the ways of zkServer.sh and of ZooKeeper's container images to a zoo.cfg and Java's options
//	page                  the web page
//	internal/join         a new server's place in a running cluster, and the tokens for it
//	internal/nodeoptions  from settings to the options of a node
//	internal/encryption   --tls, certificates, and dry runs of handshakes
//	internal/datadirs     where the data and the log are
//	internal/restore      filling an empty data directory from a backup
//	internal/proxy        the client ports while a ZooKeeper leads
//	internal/jvm          a ZooKeeper that runs on this machine, and how it was started
//	internal/kubernetes   the members and the end of a StatefulSet's pods
//
// The package knows nothing of the command line: its caller passes in how to reach a cluster, and turns an Error into
// an exit status.
package server
