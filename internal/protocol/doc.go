// Package protocol groups the definitions on which two programs, or two versions, must agree: data formats, message numbers,
// roles, refusals between servers, and our extensions of ZooKeeper's protocols. It also has a client for single frames, and the
// list of our deviations from published Zab.
//
// ZooKeeper's own records belong in package wire.
package protocol
