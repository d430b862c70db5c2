package join

import (
	"context"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

// isIDReassigned reports whether the cluster has given the number of a stopped server to another one.
func (r Request) isIDReassigned(ctx context.Context, cluster remote.Cluster, leader *remote.Self, j stoppedServer) bool {
	if j.row == nil {
		return false
	}
	holder, runs := serverWithID(j.row.ID, leader)
	if holder != nil && j.isMember(*holder) {
		return false
	}
	if holder != nil && runs {
		return true
	}
	// Nothing shows that another server runs with the number. If a stopped member has the number, but a different
	// address, it may be this same server after a change of its server line. So the tokens decide. A member needs no
	// new invitation, so an operator who gives a token other than the stored one means to start a new server.
	given := invitationPathOfToken(r.Token.Read())
	stored := invitationPathOfToken(Files{j.dir}.ReadStoredToken())
	if given == "" || given == stored {
		return false
	}
	if holder != nil {
		return true
	}
	reservedFor := invitationForID(ctx, cluster, j.row.ID)
	return reservedFor != "" && reservedFor != given && reservedFor != stored
}

// serverWithID returns the server that has the given number, or nil. That is a member, or a connected server that has
// joined without being a member. The second result reports whether the leader knows that the server is running.
func serverWithID(number uint32, leader *remote.Self) (holder *wire.EnsembleServer, runs bool) {
	servers := leader.Ensemble()
	runs = number == leader.Number
	for _, follower := range leader.Followers {
		runs = runs || follower.Number == number
		if guest, err := wire.ParseEnsembleServer(follower.Row); err == nil {
			servers = append(servers, guest)
		}
	}
	i := slices.IndexFunc(servers, func(s wire.EnsembleServer) bool { return s.Number == number })
	if i < 0 {
		return nil, false
	}
	return &servers[i], runs
}

// invitationPathOfToken returns the path of a token's invitation, or "" if the text is not a valid token or could not be read.
// If the start needs the token, a later step reports the error.
func invitationPathOfToken(text string, readErr error) string {
	token, err := replica.ParseToken(text)
	if readErr != nil || err != nil {
		return ""
	}
	return token.InvitationPath()
}

// invitationForID returns the invitation for which a number is reserved; "" if there is none, or the cluster does not answer.
func invitationForID(ctx context.Context, cluster remote.Cluster, number uint32) string {
	ctx, cancel := context.WithTimeout(ctx, InviteTimeout)
	defer cancel()
	session, err := cluster.Connect(ctx, client.Options{ReadOnly: true})
	if err != nil {
		return ""
	}
	defer remote.Close(session)
	invitation, _, _ := session.Get(ctx, fmt.Sprintf("%s%d", numberPath, number))
	return string(invitation)
}
