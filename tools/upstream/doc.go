// Program upstream runs the own tests of ZooKeeper's clients, with only the server replaced: those of its clients in Java and
// C, Curator's, kazoo's and go-zookeeper's. It fetches them, and nothing of them is in this repository.
//
// A test that fails runs again alone, as Curator's own build does, because many tests depend on time. If it still fails,
// it runs against ZooKeeper. A test that fails only with zabkeeper is a difference; docs/internals/correctness.md has to explain it.
//
// Each group of tests runs in its own network and process namespace: its ports are free, nothing leaves the
// machine, and its servers end with it. That needs Linux with unshare and ip. The tests in Java need Maven, and those in C need
// Debian, for the sources.
package main
