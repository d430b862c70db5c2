package balancer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
)

const (
	// missesMax is how many unanswered probes in a row make a server unhealthy. A single
	// one may be a short pause or a broken connection.
	missesMax = 2
	// notAllowed is in every server's reply to a four-letter word that is not allowed.
	notAllowed = "is not executed because it is not in the whitelist"
	// resultsAdvice is the advice for a server that does not store the results of writes, which a move needs.
	resultsAdvice = "upgrade it, or set result_history_bytes and watch_history_bytes above 0"
)

// health is the result of one probe.
type health struct {
	role string // empty if the server does not serve clients, unless an omission is the reason
	zxid int64
	took time.Duration // the time to connect and get the reply
	err  error

	srvrRefused  bool
	isZooKeeper  bool
	hasNoCluster bool // a ZooKeeper has replied, so an earlier cluster ID no longer applies
	keepsResults bool
	version      uint64 // of the server's configuration
	members      []Server
}

// timeout returns how long a server may take to answer a four-letter word or to accept a client. It depends on how long
// the server's last reply took, and doubles with every unanswered probe. The caller holds b.mu.
func (b *Balancer) timeout(s *backend) time.Duration {
	const factorMax = 8
	return min(max(b.o.ProbeTimeout, 3*s.replyTime)<<min(s.misses, 3), factorMax*b.o.ProbeTimeout)
}

// askRole asks a server whether it serves clients.
func (b *Balancer) askRole(s *backend, timeout time.Duration) health {
	ctx, began := b.ctx, time.Now()
	answer, err := b.o.sendWord(ctx, s.address, "srvr", timeout)
	b.noteReaction(s, err)
	if err != nil {
		return health{err: err}
	}
	h := parseServer(answer)
	h.took = time.Since(began)
	h.srvrRefused = strings.Contains(answer, notAllowed)
	if h.srvrRefused {
		if answer, err = b.o.sendWord(ctx, s.address, "isro", timeout); err != nil {
			return health{err: err}
		}
		if answer == "rw" {
			h.role = "serving"
		}
	}
	if h.role == "" {
		line, _, _ := strings.Cut(answer, "\n")
		return health{err: fmt.Errorf("%w: %.80q", errNotServing, line)}
	}
	return h
}

// probe asks a server for its role, and usually also for its number and cluster ID. It asks for nothing but the role
// only if all of this holds: the server was healthy before, it is a ZooKeeper or refuses the word 'srvr', it has
// reported no cluster ID, and neither Follow nor KeepConnections is set.
func (b *Balancer) probe(s *backend) health {
	b.mu.Lock()
	wasHealthy, isZooKeeper, keepsResults, timeout := s.healthy, s.isZooKeeper, s.keepsResults, b.timeout(s)
	tellsCluster := s.cluster != ""
	b.mu.Unlock()
	h := b.askRole(s, timeout)
	if errors.Is(h.err, errNotServing) && !wasHealthy && !isZooKeeper { // a further question must not delay marking a server down
		return b.askForOmission(s, h, timeout)
	}
	if h.err != nil {
		return h
	}
	isZabkeeper := !h.isZooKeeper && !h.srvrRefused
	roleSuffices := wasHealthy && !b.o.Follow && !b.o.KeepConnections
	if roleSuffices && !isZabkeeper && !tellsCluster {
		h.keepsResults = keepsResults
		h.isZooKeeper = h.isZooKeeper || h.srvrRefused && isZooKeeper
		return h
	}
	id := ""
	self, err := b.o.askSelf(b.ctx, s.address, timeout)
	if err == nil {
		if err := b.checkCluster(s, self); err != nil {
			return health{err: err}
		}
		id = strconv.FormatUint(uint64(self.number), 10)
		h.version, h.members = self.version, self.members
		h.keepsResults = self.keepsResults
	} else {
		h.hasNoCluster = h.isZooKeeper || h.srvrRefused && reacted(err)
		// ZooKeeper hangs up on the four-letter word 'self', but so does any server at its connection limit. The
		// version in the reply to the word 'srvr' is better evidence. So take a hang-up as a sign of ZooKeeper only if
		// the server has refused 'srvr'.
		if h.srvrRefused {
			h.isZooKeeper = errors.Is(err, errNoReply) || errno.Is(err, syscall.ECONNRESET)
		}
		// The reply may just have been lost, so keep the last known value.
		h.keepsResults = keepsResults && !h.isZooKeeper
		if roleSuffices {
			return h
		}
		answer, err := b.o.sendWord(b.ctx, s.address, "conf", timeout)
		if err != nil {
			return health{err: err}
		}
		id = parseNumber(answer)
	}
	if id != "" && id != strconv.FormatUint(uint64(s.id), 10) {
		return health{err: fmt.Errorf("%w: the server at %s says that its number is %s, not %d", errWrongNumber,
			s.address, id, s.id)}
	}
	return h
}

// askForOmission improves the result for a server that serves no clients, if its settings are the reason. Such a server may lead.
func (b *Balancer) askForOmission(s *backend, h health, timeout time.Duration) health {
	self, err := b.o.askSelf(b.ctx, s.address, timeout)
	if err != nil || !self.status.Omits || self.number != s.id {
		return h
	}
	last, _ := strconv.ParseInt(self.status.Zxid, 0, 64) // 0 only loses against another leader
	return health{role: self.status.Mode, zxid: last, err: fmt.Errorf("%w: %s", errNotServing, wording.PrintableLine(self.status.Why))}
}

var (
	errNotServing  = errors.New("it does not serve clients")
	errWrongNumber = errors.New("refused")
	errTimeout     = errors.New("it did not answer in time")
	errNoReply     = errors.New("it hung up without an answer")
)

// sendWord sends a four-letter word to a server and returns the reply.
func (o *Options) sendWord(ctx context.Context, address, word string, timeout time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	dial := o.Dialer
	if dial == nil {
		dial = client.DefaultDialer
	}
	answer, err := client.Ask(ctx, dial, address, word)
	switch {
	case ctx.Err() != nil:
		err = errTimeout
	case answer == "" && err == nil:
		err = errNoReply
	}
	return answer, err
}

// parseServer parses the reply to srvr. The reply of a server that does not serve clients has no Mode line.
func parseServer(answer string) health {
	srvr := remote.ParseSrvr(answer)
	h := health{role: string(srvr.Role), zxid: int64(srvr.Zxid), isZooKeeper: srvr.IsZooKeeper()}
	if srvr.Role == role.ReadOnly { // without a quorum it only serves reads
		h.role = ""
	}
	return h
}

// parseNumber returns the server's number from the reply to conf, or "" if there is none.
func parseNumber(answer string) string {
	if id := client.Line(answer, "serverId="); id != "0" { // a standalone server reports 0
		return id
	}
	return ""
}

func (b *Balancer) update(s *backend, h health) {
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case <-s.removed:
		return
	case <-b.ctx.Done():
		return
	default:
	}
	s.probedAt = time.Now()
	defer b.notifyChange()
	if h.hasNoCluster {
		s.cluster = ""
	}
	// The server has not reported its cluster ID this time, or the balancer has just switched to another cluster.
	if h.err == nil && b.isForeign(s) {
		h.err = b.foreignError(s)
	}
	if h.err == nil {
		if !s.healthy {
			s.upSince = s.probedAt
		}
		b.follow(&h)
		s.misses, s.zxid, s.problem, s.refused = 0, h.zxid, "", false
		s.isZooKeeper, s.replyTime = h.isZooKeeper, h.took
		if b.o.KeepConnections && !h.keepsResults && (s.keepsResults || !s.healthy) {
			b.log.Warn().Uint32("server", s.id).Str("address", s.address).Msg("server remembers no results, so its clients are " +
				"disconnected when it stops; " + resultsAdvice)
		}
		s.keepsResults = h.keepsResults
		if s.role != h.role || !s.healthy {
			b.log.Info().Uint32("server", s.id).Str("address", s.address).Str("role", h.role).Msg("server is up")
			s.role, s.healthy = h.role, true
		}
		return
	}
	s.misses++
	certain := errno.Is(h.err, syscall.ECONNREFUSED) || errors.Is(h.err, errNotServing) ||
		errors.Is(h.err, errWrongNumber)
	if !certain && s.healthy && s.misses < missesMax {
		return
	}
	s.refused = errors.Is(h.err, errWrongNumber)
	b.markDown(s, h.err)
	if h.role != "" && s.awaitsLeader {
		s.role, s.zxid = h.role, h.zxid
	}
}

// markDown keeps new clients away from a server. Its connections may still work, so they stay open. The caller holds
// b.mu.
func (b *Balancer) markDown(s *backend, why error) {
	if s.healthy || s.problem != why.Error() {
		b.log.Warn().Uint32("server", s.id).Str("address", s.address).Int("connections", len(s.conns)).
			Str("why", why.Error()).Msg("server is down")
	}
	if s.healthy {
		s.failures++
	}
	s.healthy, s.role, s.problem = false, "", why.Error()
	s.awaitsLeader = errors.Is(why, errNotServing)
	b.notifyChange()
}
