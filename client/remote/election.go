package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
)

// electPollInterval is how often Elect asks whether there is a new leader.
const electPollInterval = 20 * time.Millisecond

// Operator sends an operator's command to a server. It returns an error if the server refuses it.
type Operator func(ctx context.Context, address, command string) (reply string, err error)

// Elect calls an election through a server. If the argument 'to' is not 0, it instead transfers the leadership to the
// server with that number. It returns a sentence that names the leader.
func (a Asker) Elect(ctx context.Context, operate Operator, server *Self, to uint32) (string, error) {
	if to == 0 {
		server, err := a.requestElection(ctx, operate, server, "elect")
		return describeLeader(server), err
	}
	shown := serverzero.Shown(to, server.HasZero)
	var voters []string
	for _, m := range server.Ensemble() {
		if !m.Observer {
			voters = append(voters, fmt.Sprint(serverzero.Shown(m.Number, server.HasZero)))
		}
	}
	if len(voters) > 0 && !slices.Contains(voters, fmt.Sprint(shown)) {
		return "", fmt.Errorf("server %d is not a voter; the voters are %s", shown, strings.Join(voters, ", "))
	}
	server, err := a.awaitLeader(ctx, server, 0)
	if err != nil || leaderOf(server) == to {
		return describeLeader(server), err
	}
	server, err = a.requestElection(ctx, operate, server, fmt.Sprintf("handover %d", to))
	text := describeLeader(server)
	if err == nil && leaderOf(server) != to {
		err = fmt.Errorf("%s now, because server %d could not take over; try again", text, shown)
	}
	return text, err
}

// requestElection sends an operator's command that makes the leader step down, and waits for the next one. It returns the
// server's latest status, also with an error.
func (a Asker) requestElection(ctx context.Context, operate Operator, server *Self, command string) (*Self, error) {
	if _, err := operate(ctx, server.Address, command); err != nil {
		return server, err
	}
	return a.awaitLeader(ctx, server, server.Epoch)
}

// awaitLeader waits until the server serves clients in a later epoch than the given one.
func (a Asker) awaitLeader(ctx context.Context, server *Self, epoch uint32) (*Self, error) {
	for {
		current, err := a.Self(ctx, server.Address)
		if err == nil && current.Serving && current.Epoch > epoch {
			return current, nil
		}
		select {
		case <-ctx.Done():
			return server, errors.New("no server leads yet; see 'zabkeeper status'")
		case <-time.After(electPollInterval):
		}
	}
}

func leaderOf(s *Self) uint32 {
	if role.Role(s.Mode).Leads() {
		return s.Number
	}
	return s.Leader
}

func describeLeader(s *Self) string {
	return fmt.Sprintf("server %d leads epoch %d", serverzero.Shown(leaderOf(s), s.HasZero), s.Epoch)
}
