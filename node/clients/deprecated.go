package clients

import (
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Governs reports whether these credentials, as in an auth request, give all permissions on the root node.
//
// Deprecated: If the root's ACL is open, Governs returns true for any credentials, so it must not decide whether a
// client is admitted. Use Govern.
func (s *Service) Governs(scheme string, credentials []byte, from *auth.Connection) (bool, error) {
	ids, err := s.opt.Auth.Identify(scheme, credentials, from)
	if err != nil {
		return false, err
	}
	s.state.RLock()
	defer s.state.RUnlock()
	return s.state.Current().Tree.Governs(&tree.Reader{Identities: tree.NewIdentities(ids), Settings: s.opt.Settings}), nil
}
