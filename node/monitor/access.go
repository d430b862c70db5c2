package monitor

import (
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/wire"
)

// accessRules returns the rules that this server applies. A server that stands in for a ZooKeeper during a migration
// applies none, because a real ZooKeeper serves its clients.
func (m *Monitor) accessRules() *access.Rules {
	if m.standIn != nil {
		return nil
	}
	return m.clients.AccessRules()
}

// clientRules returns the rules that this server currently enforces on its clients.
func (m *Monitor) clientRules() wire.ClientRules {
	rules := m.opt.ClientRules
	rules.Access = m.accessRules().Fingerprint()
	return rules
}

// listsRestrictedZnodes reports whether a four-letter word or an admin command would show paths that access rules may hide.
// Dry-run rules (trial = true) count too.
func (m *Monitor) listsRestrictedZnodes(name string) bool {
	return slices.Contains(ListingZnodes, name) && m.accessRules() != nil
}

// znodeListingRefusal returns a refusal if a four-letter word lists znodes and the client may not use it. It returns "" in
// all other cases. c is nil if this process itself is asking.
func (m *Monitor) znodeListingRefusal(word string, c *clients.Conn) string {
	if c == nil || !m.listsRestrictedZnodes(word) {
		return ""
	}
	if err := m.clients.CheckFourLetterWordRules(word, c); err != nil {
		return "refused: this server has access rules, so only operators may use " + word + ": " + err.Error() + "\n"
	}
	return ""
}

// requireListingAccess wraps the handler of the admin commands. It refuses a command that lists znodes if the sender may not
// use it.
func (m *Monitor) requireListingAccess(sender func(*http.Request) auth.Connection, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if name := r.PathValue("command"); m.listsRestrictedZnodes(name) {
			from := sender(r)
			scheme, credentials := parseAuthHeader(r)
			if err := m.clients.CheckCommandRules(name, scheme, credentials, &from, r.RemoteAddr); err != nil {
				writeCommandResult(w, name, nil, unauthorized(scheme, err))
				return
			}
		}
		next(w, r)
	}
}

// collectAccess adds the metrics of the access rules, if there are any.
func (m *Monitor) collectAccess(out chan<- prometheus.Metric) {
	rules := m.accessRules()
	if rules == nil {
		return
	}
	all, _ := rules.Count()
	out <- prometheus.MustNewConstMetric(prometheus.NewDesc("access_rules", "The number of access rules.", []string{"fingerprint"}, nil),
		prometheus.GaugeValue, float64(all), rules.Fingerprint())
	counter := func(name, help string, value uint64) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, nil), prometheus.CounterValue, float64(value))
	}
	counter("access_refused_total", "How often the access rules have refused a request or withheld events.",
		m.clients.Counters.AccessRefused.Load())
	counter("access_trial_refused_total", "How often the access rules on trial would have done so.", m.clients.Counters.AccessTrials.Load())
}
