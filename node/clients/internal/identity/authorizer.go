package identity

import (
	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/audittrail"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Authorizer decides what the clients of a server may do. It has what they share: the login providers, the operators
// and the access rules.
type Authorizer struct {
	providers *auth.Providers
	gate      auth.Gate
	settings  tree.Settings
	state     *state.Shared
	log       *clientlog.Log
	audit     *audittrail.Trail // nil for none
}

// NewAuthorizer returns the Authorizer of a server.
func NewAuthorizer(gate auth.Gate, settings tree.Settings, shared *state.Shared, log *clientlog.Log,
	audit *audittrail.Trail,
) *Authorizer {
	return &Authorizer{gate.Logins, gate, settings, shared, log, audit}
}

// Rules returns the access rules in force; nil for none.
func (a *Authorizer) Rules() *access.Rules { return a.providers.Policy().Rules }

func (a *Authorizer) admit(need auth.Action, from *auth.Connection, ids []tree.Identity) *auth.RefusalError {
	return a.gate.Admit(need, from, ids)
}

// AuthorizeAnonymous returns nil if a client without a login may do what the given auth.Action describes. Otherwise it logs and
// returns the refusal.
func (a *Authorizer) AuthorizeAnonymous(need auth.Action, from *auth.Connection, remote string) *auth.RefusalError {
	return a.logRefusal(a.admit(need, from, nil), remote)
}

// logRefusal logs and returns r, which may be nil.
func (a *Authorizer) logRefusal(r *auth.RefusalError, remote string) *auth.RefusalError {
	if r != nil {
		a.log.LogRefusal(clientlog.NotAdmitted, remote, clientlog.Details{Subject: r.Cause, Setting: r.Setting})
	}
	return r
}

// reportRefusal counts a refusal by an access rule, and reports whether it is logged. The argument 'who' is the text
// that names the client in the log, and 'first' describes the refused request.
func (a *Authorizer) reportRefusal(r access.Refusal, who string, first clientlog.Request) (logged bool) {
	n := clientlog.Notice{Message: "an access rule has refused a client", Who: who, Rule: r.Rule, Needs: "read"}
	switch {
	case r.Rule == "":
		n.Needs = "admin rights"
		n.Command = first.Operation
	case r.Writes:
		n.Needs = "write"
	}
	if r.Trial {
		n.Message = "an access rule on trial would have refused a client"
		a.log.Counters().AccessTrials.Add(1)
	} else {
		a.log.Counters().AccessRefused.Add(1)
	}
	return a.log.LogNotice(n, first)
}
