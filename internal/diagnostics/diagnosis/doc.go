// Package diagnosis says what is wrong with a cluster: a code, the evidence for it, and the next
// step (design note "All tools share one diagnosis").
//
// A server reports what it knows about itself as observations. Diagnose combines them with what only the caller can see, such as a
// server that does not answer. The command status, the web page, the log and the alerts all take their codes and advice from
// here. A finding names a cause only if there is evidence for it: a server that is silent only gets NoAnswer.
//
// The package does no I/O. Evidence comes from other machines, so show it as text. A code is never renamed or given another meaning.
package diagnosis
