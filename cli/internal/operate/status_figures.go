package operate

import (
	"context"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// describeFigures says how fast the cluster is, and how full. It leaves out what no server has measured.
func describeFigures(servers []diagnosis.Server, leader *diagnosis.Server) (lines []string) {
	if times := describeTimes(servers, func(f diagnosis.Figures) float64 { return f.RecentWriteMs }); times != "" {
		lines = append(lines, "A write takes "+times+".")
	}
	if times := describeTimes(servers, func(f diagnosis.Figures) float64 { return f.RecentSyncMs }); times != "" {
		lines = append(lines, "A disk's sync takes "+times+".")
	}
	switch tree := leader.Tree(); {
	case tree.Bytes == 0:
	case tree.Max <= 0:
		lines = append(lines, fmt.Sprintf("The tree has %s, and no limit.", wording.ByteText(tree.Bytes)))
	default:
		lines = append(lines, fmt.Sprintf("The tree has %s, which is %d%% of its limit of %s.",
			wording.ByteText(tree.Bytes), tree.Bytes*100/tree.Max, wording.ByteText(tree.Max)))
	}
	return lines
}

// describeTimes returns the range of a time over all servers, and names the slowest one. It returns "" if no server has
// measured that time.
func describeTimes(servers []diagnosis.Server, msOf func(diagnosis.Figures) float64) string {
	var least, most float64
	var slowest uint32
	for i := range servers {
		ms := msOf(servers[i].Figures())
		if ms > 0 && (least == 0 || ms < least) {
			least = ms
		}
		if ms > most {
			most, slowest = ms, servers[i].ID
		}
	}
	switch {
	case most == 0:
		return ""
	case msText(least) == msText(most):
		return msText(most)
	}
	return fmt.Sprintf("%s to %s, the longest at server %d", msText(least), msText(most), slowest)
}

func msText(ms float64) string {
	if ms >= 10 {
		return fmt.Sprintf("%.0fms", ms)
	}
	return fmt.Sprintf("%.1fms", max(ms, 0.1))
}

// nameQuotas adds the paths of the quotas that have refused writes, if the user is an operator.
func (s *statusSource) nameQuotas(ctx context.Context, servers []diagnosis.Server) []diagnosis.Server {
	if !slices.ContainsFunc(servers, func(s diagnosis.Server) bool { return s.RefusingQuotas() > 0 }) {
		return servers
	}
	answer, err := s.askAsOperator(ctx, servers, top.OpQuotas)
	if err != nil {
		return servers // the finding has the count, and says how to list the quotas
	}
	for _, state := range answer.Servers {
		for i := range servers {
			if servers[i].Self != nil && servers[i].Self.Number == state.ID {
				servers[i].QuotaPaths = state.Quotas
			}
		}
	}
	return servers
}
