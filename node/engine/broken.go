package engine

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/peer"
)

// brokenConnection is what happened with one server since the last good connection.
type brokenConnection struct {
	times  int
	logged []string // the failures that were logged
	why    string   // "" if this server did not connect to the other one, which may be none of its own
}

const (
	// brokenMax bounds membership.broken, because anyone can make up servers.
	brokenMax = 100
	// unsureQuiet is the number of failures that are not logged if the other server may have ended, or not started yet.
	unsureQuiet = 3
	// refusalsQuiet is the number of refusals that are not logged. While servers start, a few are normal.
	refusalsQuiet = 10
	// reasonsMax is the number of different refusals of one server that are logged.
	reasonsMax = 4
)

// noteBroken remembers with which servers this one has no connection, and why. It logs the first failure of each server that
// is not normal, and refusals for other reasons after it.
func (e *Engine) noteBroken(h *peer.Hello) {
	text, quiet := "problem with another server", refusalsQuiet
	plain, encryption := errors.AsType[*peer.EncryptionError](h.Refused)
	_, unknown := errors.AsType[*peer.UnknownHostError](h.Refused)
	switch {
	case encryption:
		text, quiet = "cannot encrypt the connection with another server", 0
		if plain.Unsure {
			quiet = unsureQuiet
		}
	case unknown:
		text, quiet = "cannot find the address of another server", unsureQuiet
	case errors.Is(h.Refused, peer.ErrVersion), isOlderCopy(h.Refused):
		quiet = 0
	}
	b, known := e.members.broken[h.OtherEnd()]
	if !known && len(e.members.broken) >= brokenMax {
		return
	}
	b.times++
	if b.times > quiet && (h.Dialled || encryption) {
		b.why = strings.TrimPrefix(h.Refused.Error(), "peer: ")
	}
	another := errors.Is(h.Refused, peer.ErrHello) && len(b.logged) < reasonsMax && !slices.Contains(b.logged, h.Refused.Error())
	if b.times > quiet && (len(b.logged) == 0 || another) {
		b.logged = append(b.logged, h.Refused.Error())
		log := e.opt.Log.Warn().Err(h.Refused)
		if h.Server != 0 {
			log = log.Uint32("server", uint32(h.Server))
		}
		log.Msg(text)
	}
	e.members.broken[h.OtherEnd()] = b
}

// Why returns the reason for the last election decision or role change, in words, and why other servers cannot
// be reached. Only the event loop may call it.
func (e *Engine) Why() string {
	if e.members.removed && e.replica.Core().Serving() {
		return "this server is not a member of its cluster"
	}
	if lost := e.replica.Core().LostVotes(); lost != "" {
		return lost
	}
	leader, _ := e.replica.Core().Leader() // it matters most, and others may have refused this server when they led
	for _, other := range append([]string{fmt.Sprint(leader)}, slices.Sorted(maps.Keys(e.members.broken))...) {
		if why := e.members.broken[other].why; why != "" {
			return strings.TrimPrefix(e.why+"; "+why, "; ")
		}
	}
	return e.why
}
