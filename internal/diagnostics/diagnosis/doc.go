// Package diagnosis says what is wrong with a cluster: a code, the evidence for it, and the next
// step (design note "All tools share one diagnosis").
//
// A server reports what it knows about itself as observations. Diagnose combines them with what only the caller can
// see, such as a server that does not answer. 'zabkeeper status', the web page, the log and the alerts all take their
// codes and advice from here. A finding names a cause only if there is evidence for it: if all that is known is that a
// server is silent, its code is NoAnswer.
//
// The package does no I/O. Evidence comes from other machines, so callers must show it as plain text, and never
// interpret it as markup. A code is never renamed or given another meaning.
package diagnosis
