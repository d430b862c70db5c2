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
	"github.com/zabkeeper/zabkeeper/internal/errno"
)

const (
	// missesMax is how many unanswered probes in a row make a server unhealthy. A single
	// one may be a short pause or a broken connection.
	missesMax = 2
	// notAllowed is in every server's answer to a four-letter word that is not allowed.
	notAllowed = "is not executed because it is not in the whitelist"
)

// health is the result of one probe.
type health struct {
	role string // empty if the server does not serve clients
	zxid int64
	took time.Duration // to connect and answer
	err  error

	isZooKeeper  bool
	keepsResults bool
	version      uint64 // of the server's configuration
	members      []Server
}

// probeLoop probes a server until it leaves the cluster or the balancer is closed.
func (b *Balancer) probeLoop(s *backend) {
	for tick := time.NewTicker(b.o.ProbeInterval); ; {
		b.update(s, b.probe(s))
		select {
		case <-tick.C:
		case <-s.removed:
			tick.Stop()
			return
		case <-b.ctx.Done():
			tick.Stop()
			return
		}
	}
}

// timeout returns how long a server may take to answer a word or to accept a client. It depends on how long the server's
// last answer took, and doubles with every unanswered probe. The caller holds b.mu.
func (b *Balancer) timeout(s *backend) time.Duration {
	const factorMax = 8
	return min(max(b.o.ProbeTimeout, 3*s.answerTime)<<min(s.misses, 3), factorMax*b.o.ProbeTimeout)
}

// probe asks a server for its role. If the server was not healthy before, or the balancer
// follows the membership or waits for the server to keep results, it also asks for the server's number.
func (b *Balancer) probe(s *backend) health {
	b.mu.Lock()
	wasHealthy, isZooKeeper, keepsResults, timeout := s.healthy, s.isZooKeeper, s.keepsResults, b.timeout(s)
	b.mu.Unlock()
	ctx, began := b.ctx, time.Now()
	answer, err := b.o.sendWord(ctx, s.address, "srvr", timeout)
	if err != nil {
		return health{err: err}
	}
	h := parseServer(answer)
	h.took = time.Since(began)
	srvrRefused := strings.Contains(answer, notAllowed)
	if srvrRefused {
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
	if wasHealthy && !b.o.Follow && (keepsResults || !b.o.KeepConnections) {
		h.keepsResults = keepsResults
		h.isZooKeeper = h.isZooKeeper || srvrRefused && isZooKeeper
		return h
	}
	id := ""
	self, err := b.o.askSelf(ctx, s.address, timeout)
	if err == nil {
		id = strconv.FormatUint(uint64(self.number), 10)
		h.version, h.members = self.version, self.members
		h.keepsResults = self.keepsResults
	} else {
		// Only ZooKeeper hangs up on this word.
		h.isZooKeeper = h.isZooKeeper || errors.Is(err, errNoAnswer) || errno.Is(err, syscall.ECONNRESET)
		// The answer may only have been lost, so the last one still counts.
		h.keepsResults = keepsResults && !h.isZooKeeper
		if answer, err = b.o.sendWord(ctx, s.address, "conf", timeout); err != nil {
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

var (
	errNotServing  = errors.New("it does not serve clients")
	errWrongNumber = errors.New("refused")
	errTimeout     = errors.New("it did not answer in time")
	errNoAnswer    = errors.New("it hung up without an answer")
)

// sendWord sends a four-letter word to a server and returns the answer.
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
		err = errNoAnswer
	}
	return answer, err
}

// parseServer parses the answer to srvr. The answer of a server that does not serve
// clients has no Mode line.
func parseServer(answer string) health {
	version := client.Line(answer, "Zookeeper version: ")
	h := health{role: client.Line(answer, "Mode: "), isZooKeeper: version != "" && !strings.Contains(version, "-zabkeeper-")}
	if h.role == "read-only" { // without a quorum it only serves reads
		h.role = ""
	}
	zxid, _ := strconv.ParseUint(client.Line(answer, "Zxid: "), 0, 64) // 0 if malformed
	h.zxid = int64(zxid)
	return h
}

// parseNumber returns the server's number from the answer to conf, or "" if there is none.
func parseNumber(answer string) string {
	if id := client.Line(answer, "serverId="); id != "0" { // 0: a standalone server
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
	if h.err == nil {
		b.follow(&h)
		s.misses, s.zxid, s.problem, s.refused = 0, h.zxid, "", false
		s.isZooKeeper, s.answerTime = h.isZooKeeper, h.took
		if b.o.KeepConnections && !h.keepsResults && (s.keepsResults || !s.healthy) {
			b.log.Warn().Uint32("server", s.id).Str("address", s.address).Msg("server remembers no results, so its clients are " +
				"disconnected when it stops; set result_history_bytes on all servers, which needs zabkeeper 0.7.0")
		}
		s.keepsResults = h.keepsResults
		if s.role != h.role || !s.healthy {
			b.log.Info().Uint32("server", s.id).Str("address", s.address).Str("role", h.role).Msg("server is up")
			s.role, s.healthy = h.role, true
			b.notifyChange()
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
}

// markDown marks a server as unhealthy and closes its connections. A server that says that it does not serve keeps them: it
// waits for a leader or answers their last requests, and closes them itself. The caller holds b.mu.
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
	if !s.awaitsLeader {
		s.closeConnections()
	}
	b.notifyChange()
}
