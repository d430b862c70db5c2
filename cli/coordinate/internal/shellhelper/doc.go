// Package shellhelper runs small shell scripts beside a job, for what a Go program cannot do itself: act after its own death, and tell
// Ctrl-C from a signal that was sent to it alone. It exists only on Unix.
//
// Contract: a script's input ends when this process dies. On a machine without a shell, Start returns nil, and the
// methods of a nil *Shell do nothing.
package shellhelper
