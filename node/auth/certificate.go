package auth

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/tree"
)

// certificate identifies a client by the certificate that mTLS has verified.
type certificate struct{ policy *policy.Current }

// Identify returns the subject of the client's certificate. It ignores the credentials of an auth request.
func (c certificate) Identify(_ []byte, conn *Connection) ([]tree.Identity, error) {
	if conn.TLS == nil || len(conn.TLS.PeerCertificates) == 0 {
		return nil, fmt.Errorf("%w: x509: no client certificate", ErrRefused)
	}
	// An unverified certificate can claim any subject.
	if len(conn.TLS.VerifiedChains) == 0 {
		return nil, fmt.Errorf("%w: x509: the client's certificate was not verified", ErrRefused)
	}
	name, err := subjectName(conn.TLS.VerifiedChains[0][0].RawSubject)
	if err != nil {
		return nil, fmt.Errorf("%w: x509: %w", ErrRefused, err)
	}
	ids := []tree.Identity{{Scheme: "x509", ID: name}}
	if slices.Contains(c.policy.Load().SuperSubjects, name) {
		ids = append(ids, tree.Identity{Scheme: tree.Super.Scheme, ID: name})
	}
	return ids, nil
}
