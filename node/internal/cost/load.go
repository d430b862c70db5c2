package main

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	znodes = 1000
	// variants is the number of different batches of requests that each client cycles through.
	variants = 10
)

// load describes the work: the kind of request, the number of connections, and how many requests each keeps in flight.
type load struct {
	kind                  string // "set", "create", "get", "mix" or "list"
	connections, inFlight int

	clients []*client
	batches [][]byte // the requests of one client in one round
}

// parents returns the znodes below which the load works. The load "mix" imitates several applications.
func (l *load) parents() []string {
	if l.kind == "mix" {
		return []string{"/kafka-cluster-one", "/solr-cloud-search", "/hbase-production", "/service-registry"}
	}
	return []string{"/bench-1234567890"}
}

func (l *load) path(n int) string {
	parents := l.parents()
	return fmt.Sprintf("%s/node-%08d", parents[n%len(parents)], n%znodes)
}

// prepare connects the clients, creates the znodes, and encodes the requests.
func (l *load) prepare() {
	for i := range l.connections {
		l.clients = append(l.clients, connect(servers[i%len(servers)]))
	}
	runUntilAllAnswered(l.clients, time.Millisecond)

	var creates []byte
	for _, parent := range l.parents() {
		creates = appendRequest(creates, wire.OpCreate, parent, 0)
	}
	for n := range znodes {
		creates = appendRequest(creates, wire.OpCreate, l.path(n), 0)
	}
	l.clients[0].sendRequests(creates, znodes+len(l.parents()))
	runUntilAllAnswered(l.clients, time.Millisecond)

	random := rand.New(rand.NewPCG(2, 2))
	l.batches = make([][]byte, variants*l.connections)
	for i := range l.batches {
		for range l.inFlight {
			l.batches[i] = l.appendRandomRequest(l.batches[i], i%l.connections, random)
		}
	}
}

// appendRandomRequest appends a request of a client. The load "mix" has 40 % plain reads, 40 % reads with a watch, and 20 %
// writes. The load "list" lists children as often as it writes, like threads that share a session to take locks.
func (l *load) appendRandomRequest(dst []byte, client int, random *rand.Rand) []byte {
	const watch = 1
	path := l.path(random.IntN(znodes))
	dice := random.IntN(10)
	switch {
	case l.kind == "create":
		return appendRequest(dst, wire.OpCreate, l.path(client)+"/n-", int32(wire.FlagPersistentSequential))
	case l.kind == "list" && dice < 5:
		return appendRequest(dst, wire.OpGetChildren, path, 0)
	case l.kind == "get", l.kind == "mix" && dice < 4:
		return appendRequest(dst, wire.OpGetData, path, 0)
	case l.kind == "mix" && dice < 8:
		return appendRequest(dst, wire.OpGetData, path, watch)
	}
	return appendRequest(dst, wire.OpSetData, path, 0)
}

// run lets each client send a batch and wait for its replies, this many times.
func (l *load) run(rounds int) {
	for n := range rounds {
		for i, c := range l.clients {
			c.sendRequests(l.batches[n%variants*l.connections+i], l.inFlight)
		}
		runUntilAllAnswered(l.clients, time.Duration(l.connections*l.inFlight)*10*time.Microsecond)
	}
}

// warmUp runs until the buffers and the histories are full.
func (l *load) warmUp() { l.run(max(2, 6000/(l.connections*l.inFlight)/max(1, 10/l.inFlight))) }

// value is the data of each znode.
var value = func() (b []byte) {
	for random := rand.New(rand.NewPCG(1, 1)); len(b) < 100; {
		b = append(b, byte('a'+random.IntN(26)))
	}
	return b
}()

// appendRequest appends a frame. flags are those of a create, or 1 for a read with a watch.
func appendRequest(dst []byte, op wire.OpCode, path string, flags int32) []byte {
	b := wire.AppendString(wire.AppendInt(wire.AppendInt(wire.BeginFrame(dst), 1), int32(op)), path)
	switch op {
	case wire.OpCreate:
		b = wire.AppendInt(wire.AppendInt(wire.AppendBuffer(b, value), 1), 31)
		b = wire.AppendInt(wire.AppendString(wire.AppendString(b, "world"), "anyone"), flags)
	case wire.OpSetData:
		b = wire.AppendInt(wire.AppendBuffer(b, value), -1)
	default:
		b = append(b, byte(flags))
	}
	return wire.EndFrame(b, len(dst))
}
