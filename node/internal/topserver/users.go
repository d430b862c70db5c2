package topserver

import (
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// candidate is a session that may use the subtree of a query with OnlyUsers.
type candidate struct {
	row        *top.Row
	address    string
	id         uint64
	connection uint64 // 0 if it is not connected to this server
}

// addUsers adds the candidates that use the subtree, with only the watches and ephemeral znodes that they have there. It runs
// without the lock of the state, because it visits their paths.
func (m *measurement) addUsers() {
	for _, c := range m.candidates {
		r := c.row
		if r.Watches+r.Ephemerals > 0 {
			ephemerals, watches := m.s.Paths(&top.Session{ID: c.id, Connection: c.connection}, samplesMax)
			r.Ephemerals, r.Watches = m.countInSubtree(ephemerals, r.Ephemerals), m.countInSubtree(watches, r.Watches)
		}
		r.Stored = 0 // that is only known for the whole tree
		if r.Bytes+r.Watches+r.Ephemerals > 0 {
			m.addClientRows(r, c.address)
		}
	}
}

// countInSubtree counts a session's paths in the subtree. If it has more than samplesMax in all, the paths are only a sample.
func (m *measurement) countInSubtree(paths []top.Path, all float64) float64 {
	m.pause += pausePerSample * time.Duration(len(paths))
	weight := 1.0
	if all > samplesMax && len(paths) > 0 {
		weight = all / float64(len(paths))
	}
	return weight * float64(len(slices.DeleteFunc(paths, func(p top.Path) bool { return !zpath.Within(p.Path, m.query.Path) })))
}

// estimatedColumns returns the columns in which some counts below the root may come from samples.
func estimatedColumns(total *top.Usage, parts []serverReply) (columns []string) {
	if slices.ContainsFunc(parts, func(p serverReply) bool { return p.Report != nil && p.Report.Total.Watches > samplesMax }) {
		columns = append(columns, "watches")
	}
	if total.Ephemerals >= samplesMax {
		columns = append(columns, "ephemerals")
	}
	return columns
}

// withTrafficOnly is for the rows of a server that does not know OnlyUsers. It has counted only their traffic in the subtree.
func withTrafficOnly(rows []top.Row) []top.Row {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r top.Row) bool { return r.Bytes == 0 })
	for i := range rows {
		rows[i].Watches, rows[i].Ephemerals, rows[i].Stored = 0, 0, 0
	}
	return rows
}
