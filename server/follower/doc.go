// Package follower runs a temporary server inside a command, such as 'backup create' or 'lead', to
// get a copy of a cluster's data where package pull cannot. Unlike a follower in Zab's sense, it has no vote, serves no
// clients and listens on no port. It leaves nothing in the cluster, and reads no settings except
// the keys of a server.
//
// Fill in a Request, and pass it to Start.
package follower
