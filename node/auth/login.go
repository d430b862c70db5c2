package auth

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/tree"
)

var errRemovedDuringLogin = errors.New("the user was removed during the login")

// saslScheme registers sasl as a scheme. Its identities come from sasl requests, never from auth requests.
type saslScheme struct{}

// Identify always returns an error.
func (saslScheme) Identify([]byte, *Connection) ([]tree.Identity, error) {
	return nil, fmt.Errorf("%w: sasl cannot be used in an auth request", ErrRefused)
}

// Login is the SASL conversation of one connection. The zero value is ready to use.
type Login struct {
	conversation sasl.Conversation
	ofPolicy     bool // the conversation checks a password of the policy, not one of Options.Mechanisms
	failed       bool
	identified   bool // RespondSASLFrom has returned the identities
}

// Conversation returns the mechanism's side of the login; nil before the first token.
func (l *Login) Conversation() sasl.Conversation { return l.conversation }

// mechanisms returns the ways to log in. DIGEST-MD5 comes last, because it accepts any first token.
func (p *Providers) mechanisms() []sasl.Mechanism {
	if passwords := p.Policy().Passwords; passwords != nil {
		return append(slices.Clip(p.opt.Mechanisms), passwords)
	}
	return p.opt.Mechanisms
}

// RespondSASL is RespondSASLFrom for a client whose address is unknown.
func (p *Providers) RespondSASL(l *Login, token []byte) ([]byte, []tree.Identity, error) {
	return p.RespondSASLFrom(l, token, &Connection{})
}

// RespondSASLFrom answers a client's SASL token, and returns the new identities when the login is complete. The reply token
// is always nil if the server has no SASL users, or if the login has failed and KeepRefused is set.
func (p *Providers) RespondSASLFrom(l *Login, token []byte, from *Connection) ([]byte, []tree.Identity, error) {
	mechanisms := p.mechanisms()
	if len(mechanisms) == 0 || l.failed {
		return nil, nil, nil
	}
	if l.conversation == nil {
		i := slices.IndexFunc(mechanisms, func(m sasl.Mechanism) bool { return m.Takes(token) })
		if i < 0 {
			return nil, nil, fmt.Errorf("%w: sasl: the token does not belong to a supported mechanism", ErrRefused)
		}
		l.conversation = mechanisms[i].Begin()
		l.ofPolicy = i >= len(p.opt.Mechanisms)
		if checker, ok := l.conversation.(sasl.AddressChecker); ok {
			address, _ := netip.ParseAddr(from.Address) // the zero value stands for an unknown one
			checker.SetAddress(address)
		}
	}
	reply, err := l.conversation.Respond(token)
	if err == nil && l.userWasRemovedFrom(p.Policy()) {
		err = errRemovedDuringLogin
	}
	if err != nil {
		l.failed = true
		if p.opt.KeepRefused && !p.RequiresScheme("sasl") {
			return nil, nil, nil
		}
		return nil, nil, fmt.Errorf("%w: sasl: %w", ErrRefused, err)
	}
	name, complete := l.conversation.Name()
	if !complete || l.identified {
		return reply, nil, nil
	}
	l.identified = true
	ids := []tree.Identity{{Scheme: "sasl", ID: name}}
	superUsers := p.Policy().SASLSuperUsers
	isSuper := slices.Contains(superUsers, name)
	if aliased, ok := l.conversation.(sasl.Aliased); ok {
		if alias := aliased.Alias(); alias != "" {
			// This scheme gives the rights of a name, but neither whoAmI nor new ACLs show it.
			ids = append(ids, tree.Identity{Scheme: tree.SchemeAnyUser, ID: alias})
			isSuper = isSuper || slices.Contains(superUsers, alias)
		}
	}
	if isSuper {
		ids = append(ids, tree.Super)
	}
	if p.opt.SASLAnyUser != "" {
		ids = append(ids, tree.Identity{Scheme: tree.SchemeAnyUser, ID: p.opt.SASLAnyUser})
	}
	return reply, ids, nil
}
