package roster

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Endpoint is the other end of a connection: the server that this one has dialled, or the host that has called.
type Endpoint struct {
	Dialled bool
	Server  zxid.ServerID // if Dialled
	Host    string        // otherwise
}

// Failure is a connection that was refused or could not be made.
type Failure struct {
	Text string
	// Normal is how many failures of this kind in a row are expected, and are not logged.
	Normal int
	// Refusal is set if a server has refused a hello. A server can have several reasons for that, one after the other.
	Refusal bool
	// Explanation says why this server may lack a leader; "" if the failure does not explain that.
	Explanation string
	// Code says why the other server has refused this one, if it has.
	Code refusal.Code
	// Handshake is set if TLS has failed.
	Handshake bool
	// UnknownHost is set if the server's name does not resolve.
	UnknownHost bool
	// FromCluster is set if the other server has answered as a member of an existing cluster.
	FromCluster bool
}

// problem is what has happened at one endpoint since the last good connection.
type problem struct {
	failures           int
	reported           []string // the texts of the failures that were worth reporting
	explanation        string
	code               refusal.Code // of the same failure
	handshake          string       // why TLS has failed last; "" if it has not
	unknownHost        string       // why the name did not resolve, if that was the last failure
	fromCluster        bool         // Failure.FromCluster of the last failure
	sweepsSinceFailure int          // counted only for the problems in Roster.callers
}

const (
	// callersMax limits Roster.callers.
	callersMax = 100
	// callerSweeps is the number of sweeps without a failure after which a caller is forgotten. It is large, because
	// the next failure of a forgotten caller is reported again.
	callerSweeps = 120
	// reasonsMax is the number of different refusals at one endpoint that are reported.
	reasonsMax = 4
)

// NoteConnectFailure notes a failure, and reports whether to log it: the first failure beyond Failure.Normal is logged, and after it
// each refusal with a new reason.
func (r *Roster) NoteConnectFailure(at Endpoint, f Failure) (report bool) {
	p := r.findOrAddProblem(at)
	if p == nil {
		return false
	}
	p.failures++
	p.sweepsSinceFailure = 0
	p.fromCluster = f.FromCluster
	p.unknownHost = ""
	if f.UnknownHost {
		p.unknownHost = f.Text
	}
	if p.failures <= f.Normal {
		return false
	}
	if f.Explanation != "" {
		p.explanation, p.code = f.Explanation, f.Code
	}
	if f.Handshake {
		p.handshake = f.Text
	}
	newReason := f.Refusal && len(p.reported) < reasonsMax && !slices.Contains(p.reported, f.Text)
	if len(p.reported) > 0 && !newReason {
		return false
	}
	p.reported = append(p.reported, f.Text)
	return true
}

// findOrAddProblem returns the problem of an endpoint, and creates it if necessary; nil if the table is full.
func (r *Roster) findOrAddProblem(at Endpoint) *problem {
	if at.Dialled {
		if r.servers[at.Server] == nil && len(r.servers) >= recordsMax {
			return nil
		}
		return &r.findOrAdd(at.Server).problem
	}
	if r.callers[at.Host] == nil && len(r.callers) < callersMax {
		r.callers[at.Host] = &problem{}
	}
	return r.callers[at.Host]
}

// NoteConnected notes a good connection, which ends the problem of its endpoint.
func (r *Roster) NoteConnected(at Endpoint) {
	if !at.Dialled {
		delete(r.callers, at.Host)
	} else if s := r.servers[at.Server]; s != nil {
		s.problem = problem{}
	}
}

// unlistedCaller is the last server that got an UnknownClusterError, and is not in the node table.
type unlistedCaller struct {
	address         string
	sweepsSinceCall int
}

// UnknownClusterCallerAddress returns the address of a server of an unknown cluster that keeps connecting to this one; "" for none.
// It returns an address only while this server has no data, and has found no cluster through its own node table.
func (r *Roster) UnknownClusterCallerAddress() string {
	if r.cluster != noCluster || r.expectedCluster != noCluster || r.unlisted.sweepsSinceCall > 1 {
		return ""
	}
	return r.unlisted.address
}

func (r *Roster) forgetOldFailures() {
	r.unlisted.sweepsSinceCall++
	for host, p := range r.callers {
		p.sweepsSinceFailure++
		if p.sweepsSinceFailure >= callerSweeps {
			delete(r.callers, host)
		}
	}
}

// ConnectionProblem says why this server cannot connect to another one; "" if it knows no reason.
func (r *Roster) ConnectionProblem(id zxid.ServerID) string { return r.find(id).problem.explanation }

// RefusalCode returns why the given server has refused this one, or else why the lowest-numbered one has that gave a code.
func (r *Roster) RefusalCode(preferred zxid.ServerID) refusal.Code {
	for _, id := range append([]zxid.ServerID{preferred}, r.serverIDs()...) {
		if p := &r.find(id).problem; p.code != "" || id == preferred && p.explanation != "" {
			return p.code
		}
	}
	return ""
}

// RefusedByCluster reports whether the last dial of a server has failed, although that server answered as a member of
// an existing cluster.
func (r *Roster) RefusedByCluster(id zxid.ServerID) bool { return r.find(id).problem.fromCluster }

// AnyConnectionProblem returns the ConnectionProblem of the lowest-numbered server that has one. If there is none, it returns the problem
// with the calling host that sorts first.
func (r *Roster) AnyConnectionProblem() (why string) {
	var lowest zxid.ServerID
	for id, s := range r.servers {
		if s.problem.explanation != "" && (why == "" || id < lowest) {
			lowest = id
			why = s.problem.explanation
		}
	}
	if why != "" {
		return why
	}
	var first string
	for host, p := range r.callers {
		if p.explanation != "" && (why == "" || host < first) {
			first = host
			why = p.explanation
		}
	}
	return why
}

// SnapshotRetry describes the failed attempts to send a snapshot to a server, since the last one that succeeded.
type SnapshotRetry struct {
	Failures int
	Next     Nanos // the earliest time of the next attempt
}

// SnapshotRetryFor returns what SetSnapshotRetry has stored.
func (r *Roster) SnapshotRetryFor(to zxid.ServerID) SnapshotRetry { return r.find(to).transfer }

// SetSnapshotRetry stores the state of the transfers to a server.
func (r *Roster) SetSnapshotRetry(to zxid.ServerID, t SnapshotRetry) {
	r.findOrAddUnlessFull(to).transfer = t
}
