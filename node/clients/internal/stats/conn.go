package stats

import (
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Latest is what the four-letter words report about a connection.
type Latest struct {
	Traffic      Traffic
	LastOp       wire.OpCode
	LastXid      int32
	LastZxid     zxid.Zxid
	LastResponse time.Duration // when the last reply was written, by the server's clock
	LastLatency  time.Duration
	Latency      latency.Sum
}

// Conn counts the traffic of one connection.
type Conn struct {
	counters *counters.Counters
	sampler  *Sampler
	who      *identity.Client
	latest   Latest

	// These fields count the requests that FlushCounters has not yet added to the shared counters.
	readLatency latency.Sum
	pingLatency latency.Sum
	readBytes   counters.NamespaceTally
	operations  counters.OperationTally

	random uint64 // the state of the connection's sequence of random numbers

	// client describes the client, and all samples of the connection share it. It was built when the connection had
	// identityCount identities.
	client        *tree.Client
	identityCount int
}

// NewConn returns the statistics of the connection with this number.
func NewConn(id uint64, who *identity.Client, c *counters.Counters, sampler *Sampler) Conn {
	return Conn{
		counters:  c,
		sampler:   sampler,
		who:       who,
		readBytes: counters.NewReadTally(&c.Namespaces),
		random:    id * 0xd1b54a32d192ed03,
	}
}

// OwnStats returns the connection's own figures.
func (c *Conn) OwnStats() Latest { return c.latest }

// AddTo adds its traffic to a sum.
func (c *Conn) AddTo(sum *Traffic) { sum.add(&c.latest.Traffic) }

// CountFourLetterWord counts a four-letter word.
func (c *Conn) CountFourLetterWord() { c.latest.Traffic.Received++ }

// CountConnect counts a connect request and its reply, which is replyBytes long.
func (c *Conn) CountConnect(replyBytes int, now time.Duration) {
	c.latest.Traffic.Received++
	c.latest.Traffic.addReply(replyBytes, int64(now))
}

// CountNewSession counts the creation of a session.
func (c *Conn) CountNewSession() { c.operations.Add(wire.OpCreateSession) }

// CountRequest counts a request with a complete header.
func (c *Conn) CountRequest(payload []byte) {
	op := pipeline.OpOf(payload)
	size := wire.FrameHeaderBytes + len(payload)
	c.latest.Traffic.Received++
	c.latest.Traffic.BytesReceived += uint64(size)
	if op == wire.OpLinearizable {
		r := wire.NewReader(payload[wire.RequestHeaderBytes:])
		c.operations.Add(wire.OpCode(r.Int()))
	} else {
		c.operations.Add(op)
	}
	sampled := c.shouldSample(requestWeight + size)
	if op == wire.OpPing {
		return
	}
	c.latest.LastXid = pipeline.XidOf(payload)
	if sampled {
		at := pathsOfRequest(op, payload[wire.RequestHeaderBytes:])
		c.sample(at, sample{bytes: uint32(size), request: true, write: op.Class() == wire.ClassWrite})
	}
}

// CountReply counts a reply of this many bytes, and returns how long its request took.
func (c *Conn) CountReply(r *pipeline.Request, z zxid.Zxid, bytes int, now time.Duration) time.Duration {
	took := now - r.At
	c.latest.Traffic.addReply(bytes, int64(now))
	sampled := c.shouldSample(bytes)
	if sampled && r.Op != wire.OpPing {
		c.sample(pathsOfRequest(r.Op, r.Body), sample{bytes: uint32(bytes)})
	}
	c.latest.LastOp = r.Op
	c.latest.LastZxid = z
	c.latest.LastLatency = took
	c.latest.LastResponse = now
	c.latest.Latency.Add(took)
	return took
}

// ObserveReadLatency counts the latency of a request that needed no transaction.
func (c *Conn) ObserveReadLatency(op wire.OpCode, took time.Duration) {
	if op == wire.OpPing {
		c.pingLatency.Add(took)
	} else {
		c.readLatency.Add(took)
	}
}

// CountReadBytes counts the result of a read for its namespace.
func (c *Conn) CountReadBytes(path []byte, bytes int) { c.readBytes.Add(path, bytes) }

// CountEvent counts a single watch event.
func (c *Conn) CountEvent(path string, bytes int) {
	sampled := c.shouldSample(bytes)
	if sampled {
		c.sample(targetAt([]byte(path)), sample{bytes: uint32(bytes)})
	}
	c.CountEvents(1, bytes)
}

// CountEvents counts several watch events, which have this many bytes in all.
func (c *Conn) CountEvents(count, bytes int) {
	c.counters.WatchBytes.Add(uint64(bytes))
	c.latest.Traffic.Sent += uint64(count)
	c.latest.Traffic.BytesSent += uint64(bytes)
}

// FlushCounters adds the connection's requests to the shared counters.
func (c *Conn) FlushCounters() {
	if c.readLatency.Count > 0 {
		c.counters.Reads.MergeSumOnly(c.readLatency)
		c.counters.ReadsWithoutPings.MergeSumOnly(c.readLatency)
		c.readLatency = latency.Sum{}
	}
	if c.pingLatency.Count > 0 {
		c.counters.Reads.MergeSumOnly(c.pingLatency)
		c.pingLatency = latency.Sum{}
	}
	c.readBytes.Flush()
	c.operations.Flush(&c.counters.Operations)
}

// shouldSample decides whether a frame of this weight is in the sample. It runs for every frame.
func (c *Conn) shouldSample(weight int) bool {
	c.random += 0x9e3779b97f4a7c15 // multiples of the golden ratio are spread evenly
	return uint64(weight)<<randomBits >= c.currentRandom()*c.sampler.threshold.Load()
}

// currentRandom returns a number from 1 to 1<<randomBits.
func (c *Conn) currentRandom() uint64 { return c.random>>(64-randomBits) + 1 }

// sample adds a frame that shouldSample has chosen.
func (c *Conn) sample(at targets, s sample) {
	if ids := c.who.Identities(); c.identityCount != len(ids) {
		client := tree.ClientOf(ids)
		client.Identities = slices.Clone(client.Identities[:min(len(client.Identities), identitiesShownMax)])
		c.client = &client
		c.identityCount = len(ids)
	}
	s.session = c.who.Session()
	s.client = c.client
	s.targets = at
	s.priority = (s.weight() << randomBits) / c.currentRandom()
	c.sampler.add(s)
}
