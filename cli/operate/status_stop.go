package operate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/wire"
)

// rollCallTime is how long a leader waits for its voters before it answers the word roll.
const rollCallTime = 2 * time.Second

// stopQuestion is status --may-stop.
type stopQuestion struct {
	env     *cluster.Environment
	server  string // a number or an address
	servers []cluster.ServerStatus
	timeout time.Duration
}

// checkStopFlag returns an error unless the values of --may-stop name one server.
func checkStopFlag(values []string) error {
	if len(values) > 1 {
		return errors.New("--may-stop takes one server: stop it, then ask about the next")
	}
	for _, server := range values {
		_, notNumber := strconv.ParseUint(server, 10, 32)
		if _, _, notAddress := net.SplitHostPort(server); notNumber != nil && notAddress != nil {
			return fmt.Errorf("--may-stop takes one server's number or HOST:PORT, not %q", server)
		}
	}
	return nil
}

// answer prints the leader's verdict, and returns nil only for a yes.
func (q *stopQuestion) answer(ctx context.Context, output console.Format) error {
	v, err := q.ask(ctx)
	if err != nil {
		return err
	}
	if output != console.Text {
		err = output.Write(q.env.Stdout, v)
	} else if v.MayStop {
		_, err = fmt.Fprintf(q.env.Stdout, "server %d may stop: %s\n", v.Number, v.Why)
	}
	if err == nil && !v.MayStop {
		err = console.Exit(console.StatusFailed, fmt.Errorf("do not stop server %d: %s", v.Number, v.Why))
	}
	return err
}

func (q *stopQuestion) ask(ctx context.Context) (*wire.StopVerdict, error) {
	leader := leaderOf(q.servers)
	if leader == nil {
		return nil, console.Failed(fmt.Errorf("cannot tell whether server %s may stop: %w", q.server, statusVerdict(q.servers, nil, false)))
	}
	self, err := q.callRoll(ctx, leader)
	if err != nil {
		return nil, console.Exit(console.StatusFailed, fmt.Errorf("cannot tell whether server %s may stop: %w", q.server, err))
	}
	if v := self.Margin.Of(q.number(ctx, self.Cluster)); v != nil {
		return v, nil
	}
	return nil, fmt.Errorf("this cluster has no server %s; 'zabkeeper node list' shows its servers", q.server)
}

// callRoll returns the leader's answer, which has a margin.
func (q *stopQuestion) callRoll(ctx context.Context, leader *cluster.ServerStatus) (*wire.ServerStatus, error) {
	if isZooKeeper(leader) {
		return nil, fmt.Errorf("the leader %s is a ZooKeeper; check in 'zabkeeper status' that all other servers follow it", leader.Address)
	}
	before, err := cluster.AskSelfWithin(ctx, leader.Address, q.timeout)
	if err != nil {
		return nil, err
	}
	self := before.ServerStatus
	if self.Margin == nil && self.Serving && self.Leader == self.Number { // only leaders that tell a margin know the word roll
		return q.callRollForEarlier(ctx, leader.Address)
	}
	if self.Margin != nil {
		text, err := cluster.Word(ctx, leader.Address, "roll", q.timeout+rollCallTime)
		if err != nil {
			return nil, err
		}
		if self = (wire.ServerStatus{}); json.Unmarshal([]byte(text), &self) == nil && self.Margin != nil {
			return &self, nil
		}
	}
	return nil, fmt.Errorf("%s no longer leads; ask again", leader.Address)
}

// number returns the number of the server in question; 0 if it does not belong to the cluster with this id.
func (q *stopQuestion) number(ctx context.Context, id string) uint32 {
	if n, err := strconv.ParseUint(q.server, 10, 32); err == nil {
		return cmp.Or(uint32(n), wire.NumberOfZero)
	}
	if self, err := cluster.AskSelfWithin(ctx, q.server, q.timeout); err == nil && self.Cluster != "" {
		if self.Cluster != id {
			return 0
		}
		return self.Number
	}
	if i := slices.IndexFunc(q.servers, func(s cluster.ServerStatus) bool { return sameAddress(ctx, s.Address, q.server) }); i >= 0 {
		return q.servers[i].Number
	}
	return 0
}
