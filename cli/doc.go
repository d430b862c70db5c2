// Package cli implements the program zabkeeper. Execute runs one command line.
//
// The groups of the help text are the folders: package shell reads and changes the tree, and coordinate, operate, migrate,
// serve and measure have the other commands, and the packages that only one group uses are below its folder. All of them
// build on cluster, which finds and asks servers, and console, which prints output and errors. The only group that others
// import is serve, because operate and migrate start servers, too.
//
// A command has a function that builds it, and Commands of its package calls that. A command reports failure
// as an error: one from console.Exit carries the exit status, any other is a mistake in the command line.
// Nothing here writes to the process's own streams, so that the tests in this folder run commands as users do.
package cli
