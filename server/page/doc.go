// Package page implements the web page for operators, which shows the cluster, the tree and the sessions of
// a server.
//
// The page loads nothing from other sites. It reads and changes the tree through client connections that have
// the browser's address and the identity of the user who logged in, so access lists apply as for any client.
// The view of sessions has only the paths that this user could list, unless the user is an operator.
// The verdict on the cluster comes from package diagnosis; the page only shows it.
// The view of the tree polls, and sets no watches.
// It changes nothing unless Options.Write is set.
package page
