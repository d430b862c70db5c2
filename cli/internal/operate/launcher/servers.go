package launcher

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
	"github.com/zabkeeper/zabkeeper/wire"
)

func (s *subject) leader(ctx context.Context) ([]string, error) {
	servers, err := s.survey(ctx, s.direct(ctx, s.table.Rows))
	if leader := diagnosis.Leader(servers); leader != nil {
		return []string{fmt.Sprint(serverzero.Shown(leader.ID, s.table.HasZero()))}, nil
	}
	return nil, err
}

func (s *subject) down(ctx context.Context) (numbers []string, err error) {
	servers, err := s.surveyChosen(ctx)
	for _, server := range servers {
		if !server.Answered() {
			numbers = append(numbers, fmt.Sprint(serverzero.Shown(server.ID, s.table.HasZero())))
		}
	}
	return numbers, err
}

func (s *subject) notServing(ctx context.Context) ([]string, error) {
	servers, err := s.surveyChosen(ctx)
	return s.chosenWithout(func(number uint32) bool { return serves(servers, number) }), cmp.Or(err, s.checkOmissions(servers))
}

func (s *subject) notSettled(ctx context.Context) ([]string, error) {
	servers, err := s.survey(ctx, s.direct(ctx, s.table.Rows))
	followsTable := diagnosis.Leader(servers) != nil && !slices.ContainsFunc(servers, awaitsMembers)
	return s.chosenWithout(func(number uint32) bool { return followsTable && serves(servers, number) }), cmp.Or(err, s.checkOmissions(servers))
}

// checkOmissions returns an error if waiting for a chosen server is in vain, because its settings omit a protection.
func (s *subject) checkOmissions(servers []diagnosis.Server) error {
	for _, row := range s.chosen {
		if i := slices.IndexFunc(servers, func(server diagnosis.Server) bool { return server.ID == row.ID && server.Omits() }); i >= 0 {
			return fmt.Errorf("server %d serves no clients: %s; run kill.sh, and pass the settings with ZABKEEPER_FLAGS='--config FILE'",
				row.ConfiguredID(), wording.PrintableLine(servers[i].Self.Why))
		}
	}
	return nil
}

func (s *subject) removed(ctx context.Context) ([]string, error) {
	servers, err := s.survey(ctx, s.direct(ctx, s.table.Rows))
	leader := diagnosis.Leader(servers)
	if leader == nil || awaitsMembers(*leader) || leader.Self == nil || len(leader.Self.Ensemble()) == 0 {
		return nil, err
	}
	return s.chosenWithout(func(number uint32) bool {
		return slices.ContainsFunc(leader.Self.Ensemble(), func(m wire.EnsembleServer) bool { return m.Number == number })
	}), nil
}

// surveyChosen queries only the chosen servers. It does not wait for the others, whose machines may be off.
func (s *subject) surveyChosen(ctx context.Context) ([]diagnosis.Server, error) {
	return s.survey(ctx, s.direct(ctx, s.chosen))
}

// chosenWithout returns the numbers of the chosen servers for which the function 'property' returns false.
func (s *subject) chosenWithout(property func(number uint32) bool) []string {
	return numbersOf(slices.DeleteFunc(slices.Clone(s.chosen), func(row config.Row) bool { return property(row.ID) }))
}

func serves(servers []diagnosis.Server, number uint32) bool {
	return slices.ContainsFunc(servers, func(s diagnosis.Server) bool {
		return s.ID == number && (s.Role.Leads() || s.Role.Follows())
	})
}

// awaitsMembers reports whether a server is waiting for the cluster's membership to match its node table.
func awaitsMembers(s diagnosis.Server) bool {
	if s.Self == nil || s.Self.Figures == nil { // the server reports no observations
		return s.Waits != ""
	}
	return slices.ContainsFunc(s.Self.Observations, func(o diagnosis.Observation) bool { return o.Code == diagnosis.MembersDiffer })
}
