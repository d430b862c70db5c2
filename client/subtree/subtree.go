// Package subtree exports a subtree as a list of nodes, and compares such a list with a tree before
// changing it. 'zabkeeper export', 'zabkeeper import' and the web page use it, with any ZooKeeper.
// It also restores a subtree from a backup (Saved), and copies or moves one (Copy, Move). Reader
// reads the znodes for all of them.
//
// An export is not a snapshot: each node is read at a slightly different time. Ephemeral nodes and
// /zookeeper are left out.
package subtree

import "errors"

// Node is an exported node. In a file, each node is one line of JSON. A node with neither Text nor Bytes has null data,
// which clients can distinguish from empty data.
type Node struct {
	Path  string   `json:"path"`            // relative to the exported node, which is "/"
	Text  *string  `json:"text,omitempty"`  // the data, if it is text
	Bytes []byte   `json:"bytes,omitempty"` // the data in base64, if it is not
	ACL   []string `json:"acl,omitempty"`   // scheme:id:perms; empty means world:anyone:cdrwa
	// Counter is the number that the next sequential child would get. It is set only if a child's name ends with a far
	// higher number. Without the field, an import would mistake that child for a sequential one. In all other cases the
	// field is left out, because versions before 0.7.0 refuse a line with this field.
	Counter *int64 `json:"counter,omitempty"`
}

// ErrInput says that the input of an import is not an export.
var ErrInput = errors.New("this is not an exported node")

// concurrencyMax is how many nodes are read at a time.
const concurrencyMax = 64
