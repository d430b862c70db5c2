package topserver

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/node/top"
)

// tokensMax limits the number of valid tokens. Beyond it, a new token replaces the oldest.
const tokensMax = 64

var errToken = fmt.Errorf("%w: this server does not know the token; it has expired, the server has restarted, or an administrator was removed",
	top.ErrNotOperator)

// tokens are the secrets that operators have created so that their browsers may see reports. Servers store and exchange only
// the digests.
type tokens struct {
	mu    sync.Mutex
	valid []token // the oldest first
}

type token struct {
	digest  string
	expires time.Time
	// admins are the super users' subjects at its creation. Any of them may hold it, so it ends when a reload removes one.
	admins []string
}

// newToken returns a secret and its digest.
func newToken() (secret, digest string) {
	secret = rand.Text()
	return secret, digestOf(secret)
}

func digestOf(secret string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(secret))) }

func (t *tokens) add(digest string, admins []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.valid) == tokensMax {
		t.valid = slices.Delete(t.valid, 0, 1)
	}
	t.valid = append(t.valid, token{digest, time.Now().Add(top.TokenTime), admins})
}

// authorize returns why the holder of a request's token may not send that request, or nil if it may.
func (t *tokens) authorize(r *top.Request, admins []string) error {
	if r.Op != top.OpCheck && r.Op != top.OpReport && r.Op != top.OpOwner && r.Op != top.OpAddresses {
		return fmt.Errorf("%w: a token only shows clients", top.ErrNotOperator)
	}
	digest := digestOf(r.Token)
	isRemoved := func(subject string) bool { return !slices.Contains(admins, subject) }
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, known := range t.valid {
		if known.digest == digest && time.Now().Before(known.expires) && !slices.ContainsFunc(known.admins, isRemoved) {
			return nil
		}
	}
	return errToken
}

// registerWebToken is this server's part of OpToken.
func (s *Server) registerWebToken(q *peerRequest) *top.Answer {
	s.tokens.add(q.Digest, s.Clients.SuperSubjects())
	log := s.loggerWithOperator(q)
	log.Info().Stringer("valid", top.TokenTime).Msg("an operator created a token for the web page")
	return &top.Answer{Count: 1}
}
