package migration

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ErrStandalone is returned for a standalone ZooKeeper server, which has no port for followers.
var ErrStandalone = errors.New("this is a standalone ZooKeeper server, which cannot be followed; " +
	"stop it, and import its data directory with 'zabkeeper import'")

// leaderTimeout is a little more than ZooKeeper's usual syncLimit of 5 ticks.
const leaderTimeout = 12 * time.Second

func ensembleMembers(ctx context.Context, ensemble *client.Client) ([]wire.EnsembleServer, error) {
	text, _, err := ensemble.GetConfig(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot get the list of members: %w", err)
	}
	members, err := wire.ParseEnsemble(string(text))
	if err != nil {
		return nil, fmt.Errorf("cannot read the list of members: %w", err)
	}
	return members, nil
}

// FindLeaders asks an ensemble, through a client of it, where its servers accept followers. The argument 'named' lists
// the servers' client addresses, HOST:PORT, as far as the user knows them.
func FindLeaders(ctx context.Context, ensemble *client.Client, named []string) (*learner.Learner, error) {
	members, err := ensembleMembers(ctx, ensemble)
	if err != nil {
		return nil, err
	}
	l := &learner.Learner{}
	for _, m := range members {
		var elections []string
		for _, a := range addressesOf(&m, members, named) {
			l.Leaders, elections = append(l.Leaders, a.Quorum()), append(elections, a.Election())
		}
		l.Elections = append(l.Elections, elections)
	}
	if len(l.Leaders) == 0 {
		return nil, ErrStandalone
	}
	Complete(l, members)
	return l, nil
}

// CheckChanges returns an error if an ensemble does not allow the changes of its members that a Move needs. It changes
// nothing.
func CheckChanges(ctx context.Context, ensemble *client.Client) error {
	// This request changes nothing, because it names an outdated version of the configuration. Its error is still
	// informative, because ZooKeeper checks whether changes are allowed at all before it checks the version.
	_, _, err := ensemble.Reconfig(ctx, client.Reconfig{Leaving: []string{"999"}, IfConfig: 1})
	switch {
	case errors.Is(err, client.ErrReconfigDisabled):
		return learner.ErrReconfigDisabled
	case !errors.Is(err, client.ErrBadVersion) && !errors.Is(err, client.ErrNoAuth):
		return fmt.Errorf("the ensemble cannot change its members: %w", err)
	}
	text, _, err := ensemble.GetConfig(ctx)
	if err != nil {
		return fmt.Errorf("cannot get the list of members: %w", err)
	}
	if strings.Contains(string(text), "\ngroup.") {
		return errGroups
	}
	return nil
}

var errGroups = errors.New("the ensemble has groups of servers (group.N in zoo.cfg), and then ZooKeeper cannot add members; " +
	"remove the groups, or stop the ensemble and use 'zabkeeper import'")

// addressesOf returns where a member can be reached. If its address is 0.0.0.0, the member must be on one of the named
// hosts, most likely on one that no other member has. It would be wrong to assume that such a member is the server that
// has sent the configuration: with reconfigEnabled=true, all servers have the line that the leader wrote for itself.
func addressesOf(m *wire.EnsembleServer, members []wire.EnsembleServer, named []string) (all []wire.EnsembleAddress) {
	var hosts, unclaimed []string
	for _, server := range named {
		host, _, err := net.SplitHostPort(server)
		if err != nil || slices.Contains(hosts, host) {
			continue
		}
		hosts = append(hosts, host)
		if !slices.ContainsFunc(members, func(o wire.EnsembleServer) bool { return o.Host == host }) {
			unclaimed = append(unclaimed, host)
		}
	}
	if len(unclaimed) > 0 {
		hosts = unclaimed
	}
	for _, a := range m.Addresses() {
		if !a.Anywhere() {
			all = append(all, a)
			continue
		}
		for _, host := range hosts {
			a.Host = host
			all = append(all, a)
		}
	}
	return all
}

// firstNumber is the usual server number of a Learner.
const firstNumber = 200

// Complete fills in l's dialer and timeout, and chooses its server number. A Fence needs that number and the next one,
// so no member may have either. Both numbers are above those of the voters, because a voter accepts election
// connections only from higher numbers.
func Complete(l *learner.Learner, members []wire.EnsembleServer) {
	l.Dialer, l.Timeout = resolver.Dial, leaderTimeout
	l.Number = firstNumber
	for _, m := range members {
		// Ignore the observers, because an interrupted migration leaves some behind that have higher numbers.
		if !m.Observer {
			l.Number = max(l.Number, int64(m.Number)+1)
		}
	}
	for slices.ContainsFunc(members, func(m wire.EnsembleServer) bool {
		return int64(m.Number) == l.Number || int64(m.Number) == l.Number+1
	}) {
		l.Number++
	}
}

// Describe explains a cluster's status to people.
func Describe(status wire.MirrorResponse) string {
	switch {
	case status.Phase == wire.MirrorFollowing:
		return fmt.Sprintf("the new cluster has a copy up to transaction 0x%x", status.Zxid)
	case status.Phase >= wire.MirrorHandedOver:
		return "the new cluster has handed over to a ZooKeeper ensemble, and a new copy will replace its data"
	case status.Phase == wire.MirrorCopying:
		return "the new cluster has an unfinished copy"
	case status.Nodes > wire.EmptyNodes:
		return fmt.Sprintf("the new cluster is not empty: it has %d nodes", status.Nodes)
	}
	return "the new cluster is empty"
}
