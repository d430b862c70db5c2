// Package launch starts servers in the ways that ZooKeeper's users know: with the script zkServer.sh,
// and as the entry point of its container images. It decides which zoo.cfg and which of Java's
// options apply, and hands them to package server as flags and a server.Origin.
//
//	NewScript           reads a command line of zkServer.sh into a Script, which starts, stops and finds its server.
//	PrepareContainer  does the same for the variables and volumes of an image.
//	Check             is server.Check for a server that may be started in one of these ways.
//
// An error that a correction of the settings must mend is a *server.Error with Misconfigured set.
package launch
