// Package audittrail turns what clients have done into the entries of the audit log.
//
// Contract. A nil Trail records nothing. A Trail has no state, and may be called with any lock held.
package audittrail

import (
	"fmt"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Audited is an operation and its result. Field names and their order are ZooKeeper's.
type Audited struct {
	Time      time.Time `json:"time"`
	Session   string    `json:"session,omitempty"`
	User      string    `json:"user,omitempty"` // the names of all identities, separated by commas
	IP        string    `json:"ip,omitempty"`
	Operation string    `json:"operation"`
	Znode     string    `json:"znode,omitempty"`
	ZnodeType string    `json:"znode_type,omitempty"`
	ACL       string    `json:"acl,omitempty"`
	Result    string    `json:"result"`

	// AccessRule is the path of the rule that has refused the operation. ZooKeeper has no such field.
	AccessRule string `json:"access_rule,omitempty"`
}

// The results of audited operations.
const (
	Success = "success"
	Failure = "failure"
)

// Actor is the client of an operation.
type Actor struct {
	Session uint64
	Users   []wire.ID // without hashes of passwords
	Address string
}

// Trail passes entries to the audit log.
type Trail struct {
	write  func(*Audited)
	wallMs func() int64
}

// New returns a trail that passes each entry to the first function. It returns nil if that function is nil.
func New(write func(*Audited), wallMs func() int64) *Trail {
	if write == nil {
		return nil
	}
	return &Trail{write, wallMs}
}

func (t *Trail) newEntry(who Actor) *Audited {
	var names []string
	for _, u := range who.Users {
		name := u.ID
		// Clients choose their digest names, so replace any comma, which would look like the start of another identity.
		if u.Scheme == "digest" {
			name = strings.ReplaceAll(name, ",", "\uFFFD")
		}
		names = append(names, name)
	}
	return &Audited{
		Time:    time.UnixMilli(t.wallMs()),
		Session: fmt.Sprintf("0x%x", who.Session),
		User:    strings.Join(names, ","),
		IP:      who.Address,
		Result:  Success,
	}
}
