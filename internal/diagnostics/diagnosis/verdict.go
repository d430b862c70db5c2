package diagnosis

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
)

// Finding is one problem of a server, or of the whole cluster if it has neither Server nor Address.
type Finding struct {
	Code     Code     `json:"code"`
	Severity Severity `json:"severity"`
	Server   uint32   `json:"server,omitempty"`
	Address  string   `json:"address,omitempty"`
	Evidence string   `json:"evidence"`
	Next     string   `json:"next"`
	Guide    string   `json:"guide"` // a URL
}

// Find returns a finding with the catalogue's advice.
func Find(code Code, evidence string) Finding {
	e := code.Entry()
	return Finding{Code: code, Severity: e.Severity, Evidence: evidence, Next: e.Next, Guide: e.Guide()}
}

// Subject names what the finding is about.
func (f *Finding) Subject() string {
	switch {
	case f.Server != 0:
		return fmt.Sprintf("server %d", f.Server)
	case f.Address != "":
		return f.Address
	}
	return "the cluster"
}

// Verdict is the state of a cluster.
type Verdict struct {
	Level    Severity  `json:"level"` // never Notice
	Summary  string    `json:"summary"`
	Findings []Finding `json:"findings"` // in the order of the catalogue
}

// Diagnose judges a cluster by what its servers have answered.
func Diagnose(servers []Server) Verdict {
	leader := Leader(servers)
	findings := append([]Finding{}, clusterFindings(servers, leader)...)
	findings = append(findings, splitClusterFindings(servers)...)
	findings = append(findings, accessRuleFindings(withGuests(servers, leader))...)
	findings = append(findings, requirementFindings(withGuests(servers, leader))...)
	findings = append(findings, settingFindings(withGuests(servers, leader))...)
	findings = append(findings, loginFindings(servers)...)
	findings = append(findings, clockFindings(servers)...)
	for i := range servers {
		s := &servers[i]
		for _, f := range slices.Concat(serverFindings(s, leader), closedPortFindings(s, servers), quotaFindings(s), oldJobFindings(s)) {
			if f.Code == VotersMissing {
				f = besideServingCluster(f, s, servers)
			}
			f.Server = s.ID
			f.Address = s.Address
			findings = append(findings, f)
		}
	}
	adviseByCause(findings, servers)
	slices.SortStableFunc(findings, func(a, b Finding) int { return a.Code.rank() - b.Code.rank() })

	if !slices.ContainsFunc(servers, func(s Server) bool { return s.Answered() }) {
		return Verdict{Critical, "No server answers.", findings}
	}
	if slices.ContainsFunc(findings, needsAction) {
		worst := findings[0].Code.Entry()
		return Verdict{worst.Severity, worst.Summary, findings}
	}
	if leader == nil { // only the leader knows about the servers that were not asked
		return Verdict{OK, "No trouble shows from here, but the leader was not asked.", findings}
	}
	return Verdict{OK, "The cluster is healthy.", findings}
}

// withGuests returns the servers, followed by those of the leader's guests that are not already listed. A guest follows
// the leader and serves clients, but is not a member. leader may be nil.
func withGuests(servers []Server, leader *Server) []Server {
	if leader == nil {
		return servers
	}
	all := slices.Clone(servers)
	for _, guest := range leader.Guests {
		if !slices.ContainsFunc(servers, func(s Server) bool { return s.ID == guest.ID }) {
			all = append(all, guest)
		}
	}
	return all
}

func needsAction(f Finding) bool { return f.Severity != Notice }

const keepTheRest = "Keep the remaining servers running, and repair the others."

// clusterFindings returns the problems that belong to no single server.
func clusterFindings(servers []Server, leader *Server) []Finding {
	if leader == nil {
		return noLeaderFindings(servers)
	}
	margin := leader.Margin()
	if margin == nil || margin.Spare > 0 {
		return nil
	}
	voters := 0
	for _, member := range leader.Self.Ensemble() {
		if !member.Observer {
			voters++
		}
	}
	if voters < 3 { // such a cluster never has a server to spare
		return nil
	}
	f := Find(NoSpare, margin.Summary)
	f.Next = keepTheRest // the other findings are the reasons, to which the catalogue's advice refers
	return []Finding{f}
}

// splitClusterFindings names the cluster of each server if the servers do not all belong to the same cluster. Each
// server may look healthy by itself, such as a member that was started without its node table.
func splitClusterFindings(servers []Server) (findings []Finding) {
	clusters := map[string]bool{}
	for i := range servers {
		s := &servers[i]
		hasLeader := s.Role.Leads() || s.Role.Follows()
		if !hasLeader || s.Self == nil || s.Self.Cluster == "" {
			continue
		}
		clusters[s.Self.Cluster] = true
		f := Find(TwoClusters, "it serves the cluster "+s.Self.Cluster)
		f.Server = s.ID
		f.Address = s.Address
		findings = append(findings, f)
	}
	if len(clusters) < 2 {
		return nil
	}
	return findings
}

// noLeaderFindings handles a cluster in which no leader has replied. A leader may exist all the same, so it reports
// NoLeader only if some servers replied and none of them follows a leader.
func noLeaderFindings(servers []Server) []Finding {
	answered := 0
	for i := range servers {
		if servers[i].Role.Follows() || servers[i].AwaitsVoters() || servers[i].Omits() {
			return nil
		}
		if servers[i].Answered() {
			answered++
		}
	}
	if answered == 0 {
		return nil
	}
	evidence := fmt.Sprintf("%d of %s answered, and none of them has a leader", answered, wording.Plural(len(servers), "server"))
	return []Finding{Find(NoLeader, evidence)}
}

// serverFindings returns the problems of one server. It adds the leader's doubt about the server only if the server's
// own observations do not already explain that doubt.
func serverFindings(s, leader *Server) (findings []Finding) {
	if s.Failure != nil {
		return []Finding{*s.Failure}
	}
	for _, o := range s.observations() {
		findings = append(findings, Find(o.Code, o.Evidence))
	}
	// Drop NoService, because it advises waiting, which helps neither with an outdated node table nor with another history.
	if slices.ContainsFunc(findings, func(f Finding) bool { return f.Code == TableOutdated || f.Code == WritesMissing }) {
		findings = slices.DeleteFunc(findings, func(f Finding) bool { return f.Code == NoService })
	}
	if slices.ContainsFunc(findings, func(f Finding) bool { return f.Code == TreeIncomplete }) {
		// Drop Waiting, because it has the same evidence as TreeIncomplete.
		findings = slices.DeleteFunc(findings, func(f Finding) bool { return f.Code == Waiting })
	}
	if slices.ContainsFunc(findings, explainsDoubt) {
		return findings
	}
	if doubt := leader.Doubt(s.ID); doubt != "" {
		findings = append(findings, Find(NotInSync, "the leader reports that it "+doubt))
	}
	return findings
}

// closedPortFindings names the ports at which other servers cannot reach s. It does so only if s runs and lacks a
// leader, because connections to a server that is down fail for a plain reason.
func closedPortFindings(s *Server, servers []Server) (findings []Finding) {
	isUnserved := func(o Observation) bool { return o.Code == NoService }
	if s.Self == nil || s.Foreign || !slices.ContainsFunc(s.observations(), isUnserved) {
		return nil
	}
	for _, other := range servers {
		if other.Self == nil || other.Foreign {
			continue
		}
		if text := other.Self.Unreached[s.ID]; text != "" {
			findings = append(findings, Find(NoService, fmt.Sprintf("server %d %s", other.ID, text)))
		}
	}
	return findings
}

// explainsDoubt reports whether a finding already explains why the leader does not count the server as healthy.
func explainsDoubt(f Finding) bool {
	return slices.Contains([]Code{WritesMissing, DiskFull, DiskStuck, Stalled, TableOutdated, NoService}, f.Code)
}

// observations returns what the server has observed. For a server that reports no observations, it derives them from its
// role and status texts, without trying to interpret those texts.
func (s *Server) observations() (all []Observation) {
	if s.Self != nil && s.Self.Figures != nil {
		return s.Self.Observations
	}
	switch {
	case s.Role == NotServing:
		all = append(all, Observation{NoService, s.Problem})
	case s.Role == role.ReadOnly:
		all = append(all, Observation{NoService, "it serves only read-only clients"})
	case s.Self != nil && s.Self.WritesWait:
		all = append(all, Observation{WritesWait, s.Self.Trouble})
	case s.Problem != "":
		all = append(all, Observation{Reported, s.Problem})
	}
	if s.Waits != "" {
		all = append(all, Observation{Waiting, s.Waits})
	}
	return append(all, s.Reload().Observations()...)
}
