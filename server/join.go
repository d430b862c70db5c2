package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
	"github.com/zabkeeper/zabkeeper/server/internal/join"
	"github.com/zabkeeper/zabkeeper/server/internal/nodeoptions"
)

// TokenVariable passes a token to a server without showing it in process lists.
const TokenVariable = join.TokenVariable

// CreateJoinToken creates a token with which one server can join, and stores its invitation in the cluster.
func CreateJoinToken(ctx context.Context, c remote.Cluster, valid time.Duration) (replica.Token, error) {
	return join.CreateToken(ctx, c, valid)
}

// ClusterFinder returns the cluster at some addresses, with the user's credentials. Its second result
// says whether the user has named certificates for client connections.
type ClusterFinder func(addresses string) (_ remote.Cluster, encrypted bool, _ error)

// joiner gets a starting server its plan, with the help of the cluster that it joins. It keeps what
// the server's node will need of that.
type joiner struct {
	find ClusterFinder // only a first start needs it; may be nil otherwise

	ports    join.Ports
	contact  *join.Seed // nil unless the cluster has answered
	token    string     // of the invitation that a server with a zoo.cfg has made for itself
	warnings []string   // about the directories of earlier runs
}

// resolveJoiningIfNeeded is Resolve for a server that starts now. If the server has yet to join its cluster, resolve
// joins it, because the cluster decides the server's number and ports.
func (j *joiner) resolveJoiningIfNeeded(ctx context.Context, f Flags, origin Origin) (*Plan, error) {
	p, err := origin.Resolve(f)
	if err == nil && p.Table == nil && p.Config.Data == "" {
		p, err = j.planWithStoppedServerDir(ctx, p)
	}
	if err != nil {
		return p, err
	}
	if err := p.refuseZooKeeperData(); err != nil {
		return p, err
	}
	p.preferDataDirWithData()
	switch {
	case p.Table == nil:
		return j.requestAndStoreAssignment(ctx, p)
	case p.Joins():
		j.createOwnJoinToken(ctx, p)
		return j.withCurrentMembers(ctx, p), nil
	}
	return j.planToRejoin(ctx, p)
}

// clusterToJoin returns the cluster that the server joins, reached with the server's certificate if that is
// needed. See encryption.WithOwnCertIfRequired for handshakeErr.
func (j *joiner) clusterToJoin(ctx context.Context, p *Plan) (_ remote.Cluster, handshakeErr, err error) {
	if j.find == nil {
		return nil, nil, errors.New("this program cannot connect to a cluster")
	}
	cluster, encrypted, err := j.find(p.decided.cluster)
	if err == nil && !encrypted {
		cluster, handshakeErr = encryption.WithOwnCertIfRequired(ctx, p.Config, cluster)
	}
	return cluster, handshakeErr, err
}

// isUnanswered reports whether an error of join.FindSeed may pass, as when a cluster is still starting.
func isUnanswered(err error) bool {
	return errors.Is(err, join.ErrNoAnswer) || errors.Is(err, join.ErrOnlyClientPort)
}

// planWithStoppedServerDir looks for a stopped server that an earlier run of the same command has started, and returns a
// plan that uses that server's directory. It returns p if there is no such server.
func (j *joiner) planWithStoppedServerDir(ctx context.Context, p *Plan) (*Plan, error) {
	stopped := join.FindStopped(p.asked)
	if stopped == nil {
		return p, nil
	}
	cluster, handshakeErr, err := j.clusterToJoin(ctx, p)
	if err != nil {
		return p, err
	}
	var choice join.Choice
	if contact, unanswered := join.FindSeed(ctx, cluster, handshakeErr); unanswered != nil {
		choice, err = stopped.ChooseWithoutCluster(cluster.Addresses())
	} else {
		choice, err = stopped.Choose(ctx, contact, &j.ports)
	}
	j.warnings = choice.Warnings
	if choice.Data == "" {
		return p, err
	}
	return p.resolveWith(decisions{data: choice.Data})
}

// requestAndStoreAssignment asks the cluster for a place, and returns a plan whose node table lists the members and this server. It
// stores the table only if the plan is valid, because every later start depends on the stored table.
func (j *joiner) requestAndStoreAssignment(ctx context.Context, p *Plan) (*Plan, error) {
	cluster, handshakeErr, err := j.clusterToJoin(ctx, p)
	if err != nil {
		return p, err
	}
	if j.contact, err = join.FindSeed(ctx, cluster, handshakeErr); err != nil {
		return p, err
	}
	if err := checkAsStrictAsCluster(p.Config, j.contact.Self); err != nil {
		return p, err
	}
	request := p.asked
	request.Data = p.Config.Data
	place, err := join.RequestAssignment(ctx, j.contact, request, &j.ports)
	if err != nil {
		return p, err
	}
	data := p.Config.Data
	if data == "" {
		if data, err = defaultDirectory(joined, place.Own.ID); err != nil {
			return p, err
		}
	}
	if _, err := p.resolveWith(decisions{data: data, table: place.TableText()}); err != nil {
		return p, err
	}
	if err := (join.Files{Data: data}).Store(place); err != nil {
		return p, err
	}
	return p.resolveWith(decisions{data: data})
}

// createOwnJoinToken gets a token for a new server that joins with a zoo.cfg, if the cluster accepts this user as an operator.
// Otherwise, the cluster refuses the server with a message. Other servers get their token together with their place.
func (j *joiner) createOwnJoinToken(ctx context.Context, p *Plan) {
	if !p.hasZooCfg() || !p.hasNoData() {
		return
	}
	cluster, _, err := j.clusterToJoin(ctx, p) // after a failed handshake, the invitation fails
	if err != nil {
		return
	}
	if token, _, err := p.asked.Token.ReadOrSelfInvite(ctx, cluster); err == nil {
		j.token = token
	}
}

// memberRefreshTimeout limits how long a joined server asks for the current members before it starts without a reply.
const memberRefreshTimeout = time.Second

// withCurrentMembers returns the plan of a joined server, updated with the cluster's current members, because the
// members in the stored table may have moved or left. It stores nothing. Without a usable reply, it returns p.
func (j *joiner) withCurrentMembers(ctx context.Context, p *Plan) *Plan {
	ctx, cancel := context.WithTimeout(ctx, memberRefreshTimeout)
	defer cancel()
	cluster, _, err := j.clusterToJoin(ctx, p) // the server can start without a reply
	if err != nil {
		return p
	}
	own := *p.ownRow()
	for _, address := range cluster.Addresses() {
		self, err := cluster.Asker().Self(ctx, address)
		if err != nil || self.Number == own.ID || len(self.Ensemble()) == 0 {
			continue
		}
		contact := &join.Seed{Cluster: cluster, Self: self}
		if !contact.CanUseDataDir(p.Config.Data) {
			p.Warnings = append(p.Warnings, ignoredJoinWarning(address, p.Config.Data))
			continue
		}
		decided := p.decided
		decided.table = join.Assignment{Own: own, Members: self.Ensemble()}.TableText()
		if current, err := p.resolveWith(decided); err == nil {
			current.Warnings = p.Warnings
			j.contact = contact
			return current
		}
	}
	return p
}

// planToRejoin returns the plan with which a server rejoins its cluster, or p for any other server.
func (j *joiner) planToRejoin(ctx context.Context, p *Plan) (*Plan, error) {
	warning := p.rejoinWarning()
	if warning == nil {
		return p, nil
	}
	t, err := config.LoadTable(p.joinFiles().TablePathOutsideDataDir())
	if err != nil {
		return p, fmt.Errorf("%w\n%s; mount the disk, or start with --join; %s", err, p.describeDataLossIfAny(), resetAdvice)
	}
	var addresses []string
	for _, row := range t.Rows {
		if row.Line != 1 { // its own
			addresses = append(addresses, row.ClientAddress())
		}
	}
	joining, err := p.resolveWith(decisions{data: p.Config.Data, cluster: strings.Join(addresses, ",")})
	if err != nil {
		return joining, err
	}
	joining.Warnings = append(joining.Warnings, warning...)
	return j.withCurrentMembers(ctx, joining), nil
}

// configureAsNonVoter makes a node follow the named cluster without a vote, and gives it its token.
func (j *joiner) configureAsNonVoter(o *node.Options, given join.GivenToken) error {
	nodeoptions.ConfigureAsNonMember(o)
	if j.contact != nil {
		o.CheckHello = j.contact.CheckHello
	}
	text, err := given.Read()
	text = cmp.Or(text, j.token)
	if err == nil && text == "" {
		if text, err = (join.Files{Data: o.DataDir}).ReadStoredToken(); errors.Is(err, fs.ErrNotExist) {
			return nil // if the server still needs one, the cluster refuses it with a message
		}
	}
	if err != nil {
		return err
	}
	token, err := replica.ParseToken(text)
	o.Token = &token
	return err
}
