package zab

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// configAt is a configuration and the record that carries it.
type configAt struct {
	at zxid.Zxid
	c  *Configuration
}

// membership tracks the configurations that one server knows.
type membership struct {
	// inLog are the configurations in this server's log that its commit point has not passed, in order.
	inLog []configAt
	// committed is the newest configuration that is known to be committed. Another server may have reported it, so it can
	// be ahead of this server's log, and of some entries of inLog.
	committed configAt
}

// learn notes a committed configuration from the log or from another server.
func (ms *membership) learn(config configAt) {
	if config.c != nil && config.at >= ms.committed.at {
		ms.committed = config
	}
}

// appended notes a configuration that was added to the log.
func (ms *membership) appended(config configAt) { ms.inLog = append(ms.inLog, config) }

// truncated drops the configurations after the new end of the log.
func (ms *membership) truncated(last zxid.Zxid) {
	for len(ms.inLog) > 0 && ms.inLog[len(ms.inLog)-1].at > last {
		ms.inLog = ms.inLog[:len(ms.inLog)-1]
	}
}

// commit notes that the log is committed up to z. It returns the newest configuration
// that this commits, if any.
func (ms *membership) commit(z zxid.Zxid) (configAt, bool) {
	n := 0
	for n < len(ms.inLog) && ms.inLog[n].at <= z {
		n++
	}
	if n == 0 {
		return configAt{}, false
	}
	newest := ms.inLog[n-1]
	ms.inLog = ms.inLog[n:]
	ms.learn(newest)
	return newest, true
}

// later returns the configurations in the log after the committed one.
func (ms *membership) later() []configAt {
	i := 0
	for i < len(ms.inLog) && ms.inLog[i].at <= ms.committed.at {
		i++
	}
	return ms.inLog[i:]
}

// inForce returns the configurations of which a commit needs a quorum: the newest committed one, and a later one if the
// log has one (rule members-in-force). If the log has two later ones, the first of them is known to be committed
// (rule one-change-at-a-time), and takes the place of the configuration in the field 'committed'.
func (ms *membership) inForce() []configAt {
	base := ms.committed
	later := ms.later()
	if n := len(later); n >= 2 {
		base = later[n-2]
		later = later[n-1:]
	}
	var out []configAt
	if base.c != nil {
		out = append(out, base)
	}
	return append(out, later...)
}

// votes reports whether id is a voter of a configuration in force.
func (ms *membership) votes(id zxid.ServerID) bool {
	return ms.any(func(cfg *Configuration) bool { return cfg.voter(id) })
}

// any reports whether the function 'matches' returns true for a configuration in force. It runs for every batch and
// does not allocate.
func (ms *membership) any(matches func(*Configuration) bool) bool {
	later := ms.later()
	n := len(later)
	if n > 0 && matches(later[n-1].c) {
		return true
	}
	if n > 1 {
		return matches(later[n-2].c)
	}
	return ms.committed.c != nil && matches(ms.committed.c)
}

// newest returns the latest configuration, committed or not; nil before the first one.
func (ms *membership) newest() *Configuration {
	if later := ms.later(); len(later) > 0 {
		return later[len(later)-1].c
	}
	return ms.committed.c
}

// pending reports whether the log has a configuration that is not known to be committed.
func (ms *membership) pending() bool { return len(ms.later()) > 0 }
