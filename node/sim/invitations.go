package sim

import (
	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
)

// inviteNonMembers gives tokens to servers that are not members and may not follow yet. Sometimes it gives a server
// another server's token, by mistake.
func (w *World) inviteNonMembers() {
	for _, s := range w.servers {
		inviter := w.servers[w.operatorRand.IntN(len(w.servers))]
		if !s.up || s.isCoreServing() || !inviter.serving() || inviter.core().Configuration().Member(s.id) != nil {
			continue
		}
		if roster.JoinPermissionOf(inviter.state.Current().Tree, zab.Incarnation(s.dataDirIncarnation()), s.joinProof(), inviter.WallMs()) != roster.Uninvited {
			continue
		}
		if other := w.servers[w.operatorRand.IntN(len(w.servers))]; w.operatorRand.IntN(4) == 0 && other.token != (replica.Token{}) {
			s.token = other.token
			continue
		}
		s.Random(s.token[:])
		req := wire.CreateRequest{
			Path:  []byte(s.token.InvitationPath()),
			ACL:   wire.NewACLs(replica.SuperUserOnlyACL()),
			Flags: wire.FlagTTL,
			TTLMs: 100 + w.operatorRand.Int64N(10_000),
		}
		txn := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreateTTL, Identities: tree.NewIdentities([]tree.Identity{tree.Super}), Body: req.AppendTTL(nil)})
		w.trace("server %d invites server %d", inviter.id, s.id)
		inviter.runInLoop(func(r *replica.Replica) { r.Submit(txn) })
	}
}

// proofKey holds the inputs of a token's proof. Signing is slow, so the simulator caches each proof under this key.
type proofKey struct {
	token       replica.Token
	incarnation zab.Incarnation
}

// joinProof returns what the server sends to prove that it has its token, or nil if it has none.
func (s *server) joinProof() []byte {
	if s.token == (replica.Token{}) {
		return nil
	}
	key := proofKey{s.token, zab.Incarnation(s.dataDirIncarnation())}
	if s.w.proofs[key] == nil {
		s.w.proofs[key] = key.token.Proof(key.incarnation)
	}
	return s.w.proofs[key]
}
