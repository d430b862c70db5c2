// Package policy holds the settings about clients that can change while a server runs: users, passwords and access rules.
//
// They form one value, which is replaced as a whole and never changed. So no client sees new rules together with old users.
package policy

import (
	"reflect"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

// Policy says who can log in, and what the access rules allow.
type Policy struct {
	Passwords *sasl.DigestMD5 // nil if no user has one

	SuperDigest    string   // user:hash; "" for none
	SuperSubjects  []string // of certificates
	SASLSuperUsers []string
	BackupUsers    []string // scheme:id

	Rules *access.Rules // nil for none
}

// SameLogins reports whether both have the same users, passwords and super users.
func (p *Policy) SameLogins(other *Policy) bool {
	a, b := *p, *other
	a.Rules, b.Rules = nil, nil
	return reflect.DeepEqual(a, b)
}

// Current holds the Policy in force.
type Current = atomic.Pointer[Policy]
