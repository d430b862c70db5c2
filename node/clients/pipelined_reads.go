package clients

import "github.com/zabkeeper/zabkeeper/node/internal/flow"

// A client that loads a cache sends hundreds of short reads at once. Thousands of such clients would keep the event loop from running
// for seconds. Their buffers, each too small to count as unread output, would together exceed the server's memory. So on a server with
// many connections, only the first replies of a pipeline are free. Further ones need a permit, and all of their memory counts.

// crowded reports whether the server has so many connections that pipelines take turns: by default, more than 512.
func (s *Service) crowded() bool { return s.directory.count() > s.opt.LongBytes/64 }

// pipelineNeedsPermit reports whether the connection has had its free replies, by default 4 KiB. mu is held.
func (c *Conn) pipelineNeedsPermit() bool {
	return c.out.len() >= c.s.opt.LongBytes/8 && c.s.crowded()
}

// shortReadMustWait is readMustWait for a short reply. mu is held.
func (c *Conn) shortReadMustWait() flow.Reason {
	hasAsked := c.permit != nil && c.permit.from == &c.s.pipelinePermits // its free replies may have been sent in the meantime
	if !hasAsked && !c.pipelineNeedsPermit() {
		return flow.None
	}
	// Turns are short, because a client gives up its connection if it hears nothing while thousands of others have theirs.
	stepHasAnswered := c.cost > 0
	if hasAsked && stepHasAnswered && c.out.len() >= c.s.opt.LongBytes && c.s.pipelinesWait() {
		c.releasePermit()
	}
	reason := c.acquire(&c.s.pipelinePermits)
	if reason == flow.None {
		c.out.countsAll = true
	}
	return reason
}

// queuedShortReadMustWait is lacksReplyMemory for a short reply. mu is held.
func (c *Conn) queuedShortReadMustWait() bool {
	if !c.pipelineNeedsPermit() {
		return false
	}
	if c.awaitReplyMemory() {
		return true
	}
	c.out.countsAll = true
	return false
}

// pipelinesWait reports whether connections are waiting for the permits of pipelines.
func (s *Service) pipelinesWait() bool { return s.pipelinePermits.contended.Load() }
