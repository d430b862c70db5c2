// Package subtree exports a subtree as a list of nodes, and compares such a list with a tree before
// changing it. 'zabkeeper export', 'zabkeeper import' and the web page use it, with any ZooKeeper.
// It also restores a subtree from a backup (Saved), and copies or moves one (Copy, Move). Reader
// reads the znodes for all of them.
//
// An export is not a snapshot: each node is read at a slightly different time. Ephemeral nodes and
// /zookeeper are left out.
package subtree

import (
	"encoding/json"
	"errors"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// FirstLine and LastLine enclose the nodes in a file. The first announces the last, which must be written only if the
// export is complete, so that an import notices a file that was cut off.
const (
	FirstLine = `{"export":"` + markBegin + `"}`
	LastLine  = `{"export":"` + markEnd + `"}`

	markBegin, markEnd = "begin", "end"
)

// FirstLineOf returns the first line for an export of the subtree at origin, which is a path as the servers know it. For
// the root, that is FirstLine.
func FirstLineOf(origin string) string {
	if origin == "" || origin == "/" {
		return FirstLine
	}
	quoted, _ := json.Marshal(origin) // a string cannot fail
	return `{"export":"` + markBegin + `","origin":` + string(wording.PrintableJSON(quoted)) + `}`
}

// Node is an exported node. In a file, each node is one line of JSON. A node with neither Text nor Bytes has null data,
// which clients can distinguish from empty data.
type Node struct {
	Path  string  `json:"path"`            // relative to the exported node, which is "/"
	Text  *string `json:"text,omitempty"`  // the data, if it is text
	Bytes []byte  `json:"bytes,omitempty"` // the data in base64, if it is not
	// ACL has entries of the form scheme:id:perms. An export leaves out the open ACL, unless the parent is protected.
	ACL []string `json:"acl,omitempty"`
	// Counter is the number that the next sequential child would get. An export leaves it out if the node has never
	// lost a child, and no child's name looks sequential, because no number can have been used then.
	Counter *int64 `json:"counter,omitempty"`
	// TTLMs is the node's time to live in milliseconds, or 0. ZooKeeper does not tell it, so an export from there has none.
	TTLMs int64 `json:"ttl_ms,omitempty"`
}

// ErrInput says that the input of an import is not an export.
var ErrInput = errors.New("this is not an exported node")

// concurrencyMax is how many nodes a step works on at a time, unless it is a walk, which has its own limits.
const concurrencyMax = 64
