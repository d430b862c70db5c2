// Package holder keeps the session of a lock out of the reach of job control, so that a suspended job keeps its lock (decision 56).
//
// On a terminal there are two processes. The one that the shell has started is called the front. It starts this program
// again as the holder, relays its signals to the holder, and waits. The holder waits for the lock, starts the command in
// the front's process group, and then leaves the terminal's session. The kernel stops and continues the front and the
// command, while the holder renews the lock.
//
// Contract: if the front dies, the holder receives KILL as a relayed signal. A holder can start only one command, because it cannot
// return to the session; for another one, it asks the front for a successor. A nil *Holder stands for a process without a front, which
// is the case without a terminal and on Windows.
package holder
