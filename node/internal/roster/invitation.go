package roster

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Permission says whether a server that is not a member may follow, according to the replicated state.
type Permission uint8

// The permissions.
const (
	Uninvited Permission = iota
	Invited              // its token is valid and unused
	LetIn                // it has used a token, or the program that invited it is still connected
)

// InvitationPath returns the path of the znode that makes the token with this public key valid.
func InvitationPath(public []byte) string { return tree.PathInvitations + hex.EncodeToString(public) }

// GuestPrefix begins the paths of the znodes that allow a data directory to follow.
const GuestPrefix = "/zookeeper/config/guest-"

// GuestPath returns the path of the znode that allows a data directory to follow. The name contains a hash, because clients
// can list it and must not learn the incarnation.
func GuestPath(inc zab.Incarnation) string {
	sum := sha256.Sum256(inc[:])
	return GuestPrefix + hex.EncodeToString(sum[:16])
}

// ParseGuestID returns the server number in the data of a znode at GuestPath; 0 if there is none.
func ParseGuestID(data []byte) zxid.ServerID {
	if at, hasAddresses := addressing.ParseServerLine(string(data)); hasAddresses {
		return zxid.ServerID(at.Number)
	}
	return 0
}

// SuperUserOnlyACL returns an ACL entry that no login matches, so that only the super user has access.
func SuperUserOnlyACL() wire.ACL {
	return wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "digest", ID: "servers:only"}}
}

// JoinPermissionOf returns the permission of a data directory that presents this proof. The proof is a token's public key,
// followed by the token's signature of the directory's incarnation.
func JoinPermissionOf(t *tree.Tree, inc zab.Incarnation, proof []byte, wallMs int64) Permission {
	if t.Lives(GuestPath(inc), wallMs) {
		return LetIn
	}
	invitation := VerifyJoinProof(inc, proof)
	if invitation == "" || !t.Lives(invitation, wallMs) || t.IsEphemeral(invitation) { // a backup's lease admits no server
		return Uninvited
	}
	return Invited
}

// VerifyJoinProof returns the InvitationPath of the token with which a data directory has made its proof; "" for a wrong proof.
func VerifyJoinProof(inc zab.Incarnation, proof []byte) string { return verifyProof(inc[:], proof) }

// SessionChallenge returns what a token signs for a client's session. It is shorter than an incarnation, so that one who
// overhears the proof cannot join with it.
func SessionChallenge(session uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte("copy"), session)
}

// VerifySessionProof is VerifyJoinProof for a client's session.
func VerifySessionProof(session uint64, proof []byte) string {
	return verifyProof(SessionChallenge(session), proof)
}

func verifyProof(challenge, proof []byte) string {
	if len(proof) != ed25519.PublicKeySize+ed25519.SignatureSize {
		return ""
	}
	public, signature := proof[:ed25519.PublicKeySize], proof[ed25519.PublicKeySize:]
	if !ed25519.Verify(public, challenge, signature) {
		return ""
	}
	return InvitationPath(public)
}

// RedeemInvitationTxn returns the transaction that uses up an invitation for a data directory. If two servers use the same token, the
// first one in the log wins; the other transaction fails, because the invitation no longer exists
// (rule one-token-one-server).
func RedeemInvitationTxn(h *Hello) []byte {
	invitation := wire.PathVersionRequest{Path: []byte(InvitationPath(h.Proof[:ed25519.PublicKeySize])), Version: -1}
	guest := wire.CreateRequest{
		Path: []byte(GuestPath(h.Incarnation)),
		Data: []byte(h.At.Line()),
		ACL:  wire.NewACLs(wire.WorldAnyone(wire.PermRead), SuperUserOnlyACL()),
	}
	body := invitation.Append(wire.AppendMultiOp(nil, wire.OpDelete))
	body = guest.Append(wire.AppendMultiOp(body, wire.OpCreate))
	return tree.AppendTransaction(nil, &tree.Transaction{
		Op:         tree.OpMulti,
		Identities: tree.NewIdentities([]tree.Identity{tree.Super}),
		Body:       wire.AppendMultiEnd(body),
	})
}

// ErrToken is returned for an invalid token.
var ErrToken = errors.New("the token is not valid: another server has used it, it has expired, or it belongs to another cluster; " +
	"'zabkeeper node invite' prints a new one")

// UninvitedError refuses a server that wants to follow without permission. If its Permission is Invited, it may follow
// once the transaction from RedeemInvitationTxn is committed.
type UninvitedError struct{ Hello *Hello }

func (e *UninvitedError) Error() string {
	id, why := e.Refuses()
	switch {
	case why == refusal.BadToken:
		return fmt.Sprintf("server %d is not a member: %v", id, ErrToken)
	case why == refusal.NotInTable:
		return fmt.Sprintf("server %d is not in this server's node table: add it and restart this server, "+
			"or add it with reconfig or 'zabkeeper node add'", id)
	case why == refusal.NoToken:
		return fmt.Sprintf("server %d is not a member and has no token; start it with --join and a token from 'zabkeeper node invite'", id)
	case e.Hello.Permission == Invited:
		return fmt.Sprintf("server %d has a valid token, and may follow as soon as the cluster has stored that", id)
	}
	return fmt.Sprintf("server %d is no longer a member; stop it, or add it with 'zabkeeper node add'", id)
}

// Refuses implements refusal.Coded.
func (e *UninvitedError) Refuses() (uint32, refusal.Code) {
	id := uint32(e.Hello.Server)
	switch {
	case e.Hello.Permission == Invited, e.Hello.Removed:
		return id, ""
	case len(e.Hello.Proof) > 0:
		return id, refusal.BadToken
	case e.Hello.TableHash != 0:
		return id, refusal.NotInTable
	}
	return id, refusal.NoToken
}
