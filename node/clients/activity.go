package clients

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A server keeps a sample of its clients' traffic in the last seconds, from which operators learn who does what. A
// frame is in the sample with the probability weight/threshold. When a period's sample is full, its threshold doubles.
// So memory and work are bounded, light traffic is counted exactly, and neither a rare large frame nor a brief
// connection is overlooked.
const (
	activityPeriod  = time.Second
	activityPeriods = 5 // and the current one
	samplesMax      = 1024
	requestWeight   = 256 // added to the bytes of each request, so that short requests are sampled, too
	randomBits      = 24

	samplePathBytesMax = 200
	identitiesShownMax = 4
)

// Activity is traffic of one client on one path.
type Activity struct {
	Session                 uint64
	Client                  *tree.Client
	Path                    string  // for a multi, its first path; an ancestor if the path is long; "" if there is none
	Requests, Writes, Bytes float64 // per second
}

type sample struct {
	session        uint64
	client         *tree.Client
	path           string
	priority       uint64 // the highest threshold at which it stays in the sample
	bytes          uint32
	request, write bool
}

func (s *sample) weight() uint64 {
	if s.request {
		return requestWeight + uint64(s.bytes)
	}
	return uint64(s.bytes)
}

type period struct {
	began     time.Duration
	threshold uint64
	samples   []sample
}

// activity holds the samples. Its lock may be taken while any other is held.
type activity struct {
	threshold atomic.Uint64 // of the current period
	mu        sync.Mutex
	periods   []period // the current one is last
}

// rotatePeriod begins the next period if it is time.
func (a *activity) rotatePeriod(now time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	threshold := uint64(requestWeight)
	if n := len(a.periods); n > 0 {
		last := &a.periods[n-1]
		if now-last.began < activityPeriod {
			return
		}
		threshold = max(threshold, last.threshold*uint64(len(last.samples))/samplesMax) // the same traffic would just fit
	}
	if len(a.periods) > activityPeriods {
		a.periods = slices.Delete(a.periods, 0, 1)
	}
	a.periods = append(a.periods, period{began: now, threshold: threshold})
	a.threshold.Store(threshold)
}

func (a *activity) add(s sample) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := &a.periods[len(a.periods)-1]
	for len(p.samples) == samplesMax {
		p.threshold *= 2
		p.samples = slices.DeleteFunc(p.samples, func(s sample) bool { return s.priority < p.threshold })
		a.threshold.Store(p.threshold)
	}
	if s.priority >= p.threshold {
		p.samples = append(p.samples, s)
	}
}

// Activity returns an estimate of the traffic in the last seconds, with one entry for each sampled frame. The caller adds
// them up.
func (s *Service) Activity() (list []Activity) {
	a := &s.activity
	a.mu.Lock()
	periods := slices.Clone(a.periods)
	current := &periods[len(periods)-1]
	current.samples = slices.Clone(current.samples) // the others do not change any more
	a.mu.Unlock()
	seconds := max(s.host.Now()-periods[0].began, activityPeriod).Seconds()
	for _, p := range periods {
		for _, frame := range p.samples {
			rate := max(1, float64(p.threshold)/float64(frame.weight())) / seconds
			entry := Activity{Session: frame.session, Client: frame.client, Path: frame.path, Bytes: rate * float64(frame.bytes)}
			if frame.request {
				entry.Requests = rate
			}
			if frame.write {
				entry.Writes = rate
			}
			list = append(list, entry)
		}
	}
	return list
}

// sampling is what a connection needs to add its frames to the sample. Conn.mu guards it.
type sampling struct {
	// last is the state of the connection's sequence of random numbers.
	last uint64

	// client is shared by the connection's samples. It was made when the connection had identityCount identities. Identities
	// are only ever added, so another number means that client is out of date.
	client        *tree.Client
	identityCount int
}

// shouldSample decides whether a frame of this weight is in the sample. It runs for every frame. mu is held.
func (c *Conn) shouldSample(weight int) bool {
	c.sampling.last += 0x9e3779b97f4a7c15 // multiples of the golden ratio are spread evenly
	return uint64(weight)<<randomBits >= c.sampleRandom()*c.s.activity.threshold.Load()
}

// sampleRandom returns the current random number, from 1 to 1<<randomBits.
func (c *Conn) sampleRandom() uint64 {
	return (c.sampling.last+c.id*0xd1b54a32d192ed03)>>(64-randomBits) + 1
}

// sampleFrame adds a request, or a reply to it, that shouldSample has chosen. mu is held.
func (c *Conn) sampleFrame(op wire.OpCode, body []byte, size int, request bool) {
	if op == wire.OpPing {
		return
	}
	write := request && op.Class() == wire.ClassWrite
	c.sample(pathOf(op, body), sample{bytes: uint32(size), request: request, write: write})
}

// sample adds a frame that shouldSample has chosen. mu is held.
func (c *Conn) sample(path []byte, s sample) {
	if len(path) > samplePathBytesMax {
		path = path[:max(1, bytes.LastIndexByte(path[:samplePathBytesMax+1], '/'))]
	}
	if c.sampling.identityCount != len(c.idList) {
		client := tree.ClientOf(c.idList)
		client.Identities = slices.Clone(client.Identities[:min(len(client.Identities), identitiesShownMax)])
		c.sampling.client = &client
		c.sampling.identityCount = len(c.idList)
	}
	s.session = c.reader.Session
	s.client = c.sampling.client
	s.path = string(path)
	s.priority = (s.weight() << randomBits) / c.sampleRandom()
	c.s.activity.add(s)
}

// pathOf returns the first path in the body of a request, or nothing.
func pathOf(op wire.OpCode, body []byte) []byte {
	const multiHeaderBytes = 9
	switch {
	case op == wire.OpLinearizable && len(body) >= 4:
		r := wire.NewReader(body)
		op = wire.OpCode(r.Int())
		body = body[4:]
	case op == wire.OpSetWatches || op == wire.OpSetWatches2 || op.Class() == wire.ClassConnection:
		return nil
	}
	if op == wire.OpMulti || op == wire.OpMultiRead {
		body = body[min(len(body), multiHeaderBytes):]
	}
	r := wire.NewReader(body)
	path := r.Buffer()
	if r.OK() && bytes.HasPrefix(path, []byte("/")) {
		return path
	}
	return nil
}
