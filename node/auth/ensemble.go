package auth

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/tree"
)

// ensemble holds the names that clients may use for this ensemble. It protects a client from working on the
// wrong ensemble if addresses were reassigned. It proves nothing about the client, so it gives no identity.
type ensemble []string

// anyEnsemble allows every name.
const anyEnsemble = "*"

// Identify accepts the right name or none. If the name is wrong, the connection is closed without a reply, because
// client libraries would treat an error reply as final.
func (e ensemble) Identify(name []byte, _ *Connection) ([]tree.Identity, error) {
	if len(name) == 0 || slices.Contains(e, string(name)) || slices.Contains(e, anyEnsemble) {
		return nil, nil
	}
	return nil, fmt.Errorf("%w: the client wants ensemble %q, but this is %q", ErrElsewhere, name, []string(e))
}

// AcceptsAnyEnsembleName reports whether clients may use any name for this ensemble.
func (p *Providers) AcceptsAnyEnsembleName() bool {
	return slices.Contains(p.opt.Ensemble, anyEnsemble)
}
