package wire

// Margin describes a cluster's fault tolerance, as its leader reports it: how many more voters may fail, and which
// servers may stop without stopping writes.
type Margin struct {
	Spare   int           `json:"spare"`   // how many more voters may fail, whichever they are
	Summary string        `json:"summary"` // a sentence for people
	Servers []StopVerdict `json:"servers"` // the members, and the servers that follow without being members
}

// StopVerdict says whether one server may stop while all others go on as they are.
type StopVerdict struct {
	Number  uint32 `json:"number"`
	MayStop bool   `json:"may_stop"`
	Why     string `json:"why"`
	Doubt   string `json:"doubt,omitempty"` // why this voter does not count, such as "is catching up"
	// Omits is set if the server has told the leader that its settings omit a protection; see ServerStatus.
	Omits bool `json:"omits_protection,omitempty"`
	// Pending is set in the leader's own verdict while the other voters are still testing the connections that the next
	// election would need.
	Pending bool `json:"pending,omitempty"`
}

// Of returns the verdict on a server, or nil if there is none. m may be nil.
func (m *Margin) Of(number uint32) *StopVerdict {
	for i := 0; m != nil && i < len(m.Servers); i++ {
		if m.Servers[i].Number == number {
			return &m.Servers[i]
		}
	}
	return nil
}
