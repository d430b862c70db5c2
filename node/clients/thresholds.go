package clients

import "math"

// defaultLongBytes is about where copying a reply takes longer than everything else that a read needs.
const defaultLongBytes = 32 << 10

// thresholds are the sizes above which work is so costly that it needs a permit from package budget.
// The simulator scales them together, through Options.LongBytes.
type thresholds struct {
	// longReply is the length from which a reply needs a permit, and is cached for other readers. It is also how many
	// bytes a connection may encode with one permit while others wait.
	longReply       int
	freeReplies     int // bytes of short replies in a row that never need a permit
	manyConns       int // number of connections above which short replies beyond freeReplies need a permit
	manyWatches     int // changing watches needs a permit if the request or the watches exceed this many bytes
	replayStep      int // bytes of missed events that are encoded at a time
	narrowestWindow int // bytes of writes that a connection may always have in flight
}

func scaleThresholds(longBytes int) thresholds {
	return thresholds{
		longReply:       longBytes,      // 32 KiB
		freeReplies:     longBytes / 8,  // 4 KiB
		manyConns:       longBytes / 64, // 512
		manyWatches:     longBytes / 16, // 2 KiB
		replayStep:      longBytes,
		narrowestWindow: longBytes,
	}
}

// hasManyConns reports whether the server has so many connections that their pipelines could keep the event loop from running.
func (s *Service) hasManyConns() bool { return s.conns.Count() > s.thresholds.manyConns }

// maxConcurrentLongReplies returns how many connections may work on long replies at a time. With very many connections, it leaves one
// CPU free, even if the machine has only two CPUs. The reason is that the goroutines of the links to other servers run
// only after all connections that were woken before them. On the free CPU, each of these connections finds no free permit
// and pauses at once, so the links do not wait long.
func (s *Service) maxConcurrentLongReplies() int {
	switch permits := s.opt.CostlySteps; {
	case permits == 0:
		return math.MaxInt
	case s.hasManyConns():
		return max(permits-1, 1)
	default:
		return permits
	}
}

// maxConcurrentWatchBatches returns how many connections may change many watches at a time. All watches share one lock, so a second
// connection would only wait for that lock while it keeps the state locked.
func (s *Service) maxConcurrentWatchBatches() int {
	if s.opt.CostlySteps == 0 {
		return math.MaxInt
	}
	return 1
}
