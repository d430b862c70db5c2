// Program upstream runs the test suites of ZooKeeper's clients with only the server replaced: the suites of the Java and C
// clients, Curator, kazoo and go-zookeeper. It downloads them; this repository has no copy.
//
// A test that fails runs again alone, as Curator's own build does, because many tests depend on timing. If it still fails,
// it runs against ZooKeeper. A test that fails only with zabkeeper is a difference; docs/internals/correctness.md has to explain it.
//
// Each group of tests runs in its own network and process namespace: its ports are free, nothing leaves the
// machine, and its servers end with it. That needs Linux with unshare and ip. The tests in Java need Maven, and those in C need
// Debian, for the sources.
package main
