package proxy

import (
	"net"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
)

// refusals counts and logs the clients that the proxy could not forward to a ZooKeeper. Each kind of refusal is logged
// at most once a minute.
type refusals struct {
	count                        atomic.Uint64
	tooMany, unreachable, hungUp refusal
	notEligible, otherRights     refusal
}

type refusal struct {
	count   *atomic.Uint64 // shared by all kinds of refusal
	log     zerolog.Logger
	message string
}

const addClientAddresses = "end every server line with that server's address for clients, as in server.1=HOST:2888:3888;HOST:2181"

func newRefusals(log zerolog.Logger) *refusals {
	r := &refusals{}
	kind := func(log zerolog.Logger, message string) refusal {
		return refusal{&r.count, log.Sample(new(loglimit.Limiter)), message}
	}
	r.tooMany = kind(log.With().Int("limit", forwardedMax).Logger(), "a client was refused, because this server passes on too many to the "+
		"ZooKeeper that leads; replace the remaining ZooKeepers soon, or let clients connect to them")
	r.unreachable = kind(log, "a client was refused, because the ZooKeeper that leads cannot be reached at its address for clients")
	r.hungUp = kind(log.With().Str("setting", "maxClientCnxns").Logger(), "a client was refused by the ZooKeeper that leads; if it logs too many "+
		"connections, it counts all clients of this server as one: raise its limit, or let clients connect to it")
	r.notEligible = kind(log, "a client was rejected, so that it connects to a ZooKeeper")
	r.otherRights = kind(log, "a client was rejected, so that it connects to a ZooKeeper: the one that leads would give it the rights "+
		"of this server's address")
	return r
}

func (r *refusal) countAndLog(client net.Conn, err error) {
	r.count.Add(1)
	r.log.Warn().Err(err).Stringer("client", client.RemoteAddr()).Str("metric", "connection_rejected").
		Msg(r.message + "; for a minute, further ones are only counted")
}
