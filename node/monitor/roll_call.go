package monitor

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	// rollCallTime is how long the voters have to get a write on their disks.
	rollCallTime = 2 * time.Second
	// rollCallEvery is the time between two looks at them. Anyone may ask, so it is also the least time between two probes.
	rollCallEvery = 50 * time.Millisecond
)

// wordRoll is the word self, but its margin counts only the voters that have stored a record ordered after the question.
func (m *Monitor) wordRoll() string {
	d := m.status().Self
	var next zxid.Zxid
	m.ask(func(r *replica.Replica) { next = r.Core().Last() + 1 })
	for deadline := time.Now().Add(rollCallTime); ; {
		select {
		case <-m.ended:
			return ""
		case <-time.After(rollCallEvery):
		}
		awaited := false
		m.ask(func(r *replica.Replica) {
			r.Probe(next)
			d = m.describeSelf(r)
			d.Margin, awaited = r.Margin(next)
		})
		if !awaited || time.Now().After(deadline) {
			return jsonLine(&d)
		}
	}
}
