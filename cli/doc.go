// Package cli implements the program zabkeeper. Execute runs one command line.
//
// Each group of commands in the help text is a package. Package shell reads and changes the tree; coordinate, operate,
// migrate, serve and measure have the other commands. A package that only one group uses lives below that group's
// folder. All groups build on package cluster, which finds and queries servers, and on package console, which prints
// output and errors. The only group that other groups import is package serve, because operate and migrate start
// servers, too.
//
// Each command has a constructor, which the function Commands of its package calls. A command reports failure by
// returning an error. An error from console.Exit sets the exit status; any other error counts as a mistake in the
// command line. Nothing here writes to the process's own streams, so that the tests in this folder run commands as
// users do.
package cli
