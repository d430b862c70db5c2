package replica

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Token allows one new data directory to follow a cluster. It is random, and a key pair is derived from
// it. The cluster stores the public key, and a server that joins sends a signature. So neither the tree
// nor a backup nor the network reveals a token.
type Token [16]byte

// ParseToken is the inverse of String.
func ParseToken(s string) (t Token, err error) {
	b, err := hex.DecodeString(strings.TrimSpace(s))
	if err != nil || len(b) != len(t) {
		return t, errors.New("not a token: 'zabkeeper node invite' prints 32 letters and digits")
	}
	return Token(b), nil
}

// String returns the token in hexadecimal digits.
func (t Token) String() string { return hex.EncodeToString(t[:]) }

func (t Token) key() ed25519.PrivateKey {
	seed := sha256.Sum256(append([]byte("zabkeeper token "), t[:]...))
	return ed25519.NewKeyFromSeed(seed[:])
}

// Invitation returns the path of the node that makes the token valid: a TTL node for a server that stays, and an
// ephemeral one for a server that may follow only as long as the session of the program that invited it lasts.
func (t Token) Invitation() string {
	return invitationPath(t.key().Public().(ed25519.PublicKey))
}

// Proof returns what a server with this data directory sends instead of the token.
func (t Token) Proof(inc zab.Incarnation) []byte {
	key := t.key()
	return append([]byte(key.Public().(ed25519.PublicKey)), ed25519.Sign(key, inc[:])...)
}

func invitationPath(public []byte) string { return tree.PathInvitations + hex.EncodeToString(public) }

// guestPath returns the path of the znode that allows a data directory to follow. The name contains a hash,
// because clients can list it and must not learn the incarnation.
func guestPath(inc zab.Incarnation) string {
	sum := sha256.Sum256(inc[:])
	return guestPrefix + hex.EncodeToString(sum[:16])
}

const guestPrefix = "/zookeeper/config/guest-"

// guestScans is how many scans in a row may miss a guest before it loses its permission. A machine has time to restart.
const guestScans = 5

// leftGuests returns the znodes of guests that have left for good, or have become members.
func (r *Replica) leftGuests() (left []string) {
	missed := make(map[string]int)
	for path, row := range r.state.Tree.WithPrefix(guestPrefix) {
		at, err := wire.ParseEnsembleServer(string(row))
		if err == nil && slices.Contains(r.guests, zxid.ServerID(at.Number)) {
			continue
		}
		path = strings.Clone(path)
		if missed[path] = r.reaper.missed[path] + 1; missed[path] >= guestScans {
			left = append(left, path)
		}
	}
	r.reaper.missed = missed
	return left
}

// ServersOnly returns an entry of an access list that allows only the super user.
func ServersOnly() wire.ACL {
	return wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "digest", ID: "servers:only"}}
}

// Standing says whether a server that is not a member may follow, according to the replicated state.
type Standing uint8

// The standings.
const (
	Uninvited Standing = iota
	Invited            // its token is valid and unused
	LetIn              // it has used a token, or the program that invited it is still connected
)

// Standing returns the standing of a data directory with this proof.
func (s *State) Standing(inc zab.Incarnation, proof []byte, wallMs int64) Standing {
	if s.Tree.Lives(guestPath(inc), wallMs) {
		return LetIn
	}
	if len(proof) != ed25519.PublicKeySize+ed25519.SignatureSize {
		return Uninvited
	}
	public, signature := proof[:ed25519.PublicKeySize], proof[ed25519.PublicKeySize:]
	invitation := invitationPath(public)
	switch {
	case !s.Tree.Lives(invitation, wallMs) || !ed25519.Verify(public, inc[:], signature):
		return Uninvited
	case s.Tree.IsEphemeral(invitation):
		return LetIn
	}
	return Invited
}

// Redeem returns the transaction that uses up an invitation for a data directory. If two servers use the
// same token, the first one in the log wins; the other transaction fails, because the invitation no
// longer exists (rule one-token-one-server).
func Redeem(in *Introduction) []byte {
	body := wire.AppendMultiOp(nil, wire.OpDelete)
	body = (&wire.PathVersionRequest{Path: []byte(invitationPath(in.Proof[:ed25519.PublicKeySize])),
		Version: -1}).Append(body)
	body = wire.AppendMultiOp(body, wire.OpCreate)
	body = (&wire.CreateRequest{Path: []byte(guestPath(in.Incarnation)), Data: []byte(in.Row),
		ACL: wire.NewACLs(wire.WorldAnyone(wire.PermRead), ServersOnly())}).Append(body)
	return tree.AppendTransaction(nil,
		&tree.Transaction{Op: tree.OpMulti, Identities: tree.NewIdentities([]tree.Identity{tree.Super}),
			Body: wire.AppendMultiEnd(body)})
}

// ErrToken is returned for an invalid token.
var ErrToken = errors.New("the token is not valid: another server has used it, it has expired, or it belongs to " +
	"another cluster; 'zabkeeper node invite' prints a new one")

// errEarlierWithoutToken also keeps such a program out of elections. Once it knows a leader, it waits for the data in silence.
var errEarlierWithoutToken = errors.New("a zabkeeper before 0.4.0, such as its 'backup create', cannot prove that it may follow; " +
	"upgrade that program, and start it again")

// isEarlierWithoutToken reports whether a new follower of a release before 0.4.0 has failed to invite itself.
func (in *Introduction) isEarlierWithoutToken() bool {
	if in.Run == 0 || in.Progress != 0 {
		return false
	}
	return in.Cluster == [16]byte{} && in.TableHash == 0 && len(in.Proof) == 0
}

// UninvitedError refuses a server that wants to follow without permission.
type UninvitedError struct {
	Introduction *Introduction
	// Redeems is set if its token is valid. The server may follow when Redeem's transaction is committed.
	Redeems bool
}

func (e *UninvitedError) Error() string {
	switch {
	case e.Redeems:
		return fmt.Sprintf("server %d has a valid token, and may follow as soon as the cluster has stored that",
			e.Introduction.Server)
	case len(e.Introduction.Proof) > 0:
		return fmt.Sprintf("server %d is not a member: %v", e.Introduction.Server, ErrToken)
	}
	if e.Introduction.TableHash != 0 {
		return fmt.Sprintf("server %d is not in this server's node table: add it and restart this server, or start server %d with "+
			"--join and a token from 'zabkeeper node invite'", e.Introduction.Server, e.Introduction.Server)
	}
	return fmt.Sprintf("server %d is not a member and has no token; start it with --join and a token from "+
		"'zabkeeper node invite'", e.Introduction.Server)
}
