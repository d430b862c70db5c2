// Package compatibility compares zabkeeper with ZooKeeper byte by byte, over raw connections.
//
//   - TestDifferential sends the same random requests, valid and invalid, to ZooKeeper and to zabkeeper. It
//     compares every reply, Stat, error, watch event and closed connection. Zxids, times and sessions may differ, but
//     must correspond. intended_test.go lists the intended differences with their reasons. If there is another
//     difference, the test shrinks the sequence, prints it, and names the seed that repeats it. After some sequences it
//     kills both servers, and compares what they have read from their disks.
//   - TestConformance checks what a client may rely on, feature by feature: against both servers, and
//     against three zabkeeper servers where each new connection goes to the next one.
//
// The ZooKeeper is the newest, from Maven. Without Maven or Debian's ZooKeeper, the tests that need one are skipped.
// -differential.time makes the comparison longer, -differential.seed repeats one sequence, and
// -differential.kills says how often both servers are killed.
package compatibility
