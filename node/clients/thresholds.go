package clients

import "math"

// defaultLongBytes is about where copying a reply takes longer than everything else that a read needs.
const defaultLongBytes = 32 << 10

// thresholds say from which size work is costly. The simulator scales them together, through Options.LongBytes.
type thresholds struct {
	longReply       int // bytes of a reply that needs a turn, and is shared; also the length of a turn while others wait
	freeReplies     int // bytes of short replies in a row that never need a turn
	crowd           int // connections above which further short replies need one
	manyWatches     int // bytes of a request, or of a connection's watches, above which changing them needs a turn
	replayStep      int // bytes of missed events that are encoded at a time
	narrowestWindow int // bytes of writes that a connection may always have in flight
}

func scaleThresholds(longBytes int) thresholds {
	return thresholds{
		longReply:       longBytes,      // 32 KiB
		freeReplies:     longBytes / 8,  // 4 KiB
		crowd:           longBytes / 64, // 512
		manyWatches:     longBytes / 16, // 2 KiB
		replayStep:      longBytes,
		narrowestWindow: longBytes,
	}
}

// crowded reports whether the server has so many connections that their pipelines could keep the event loop from running.
func (s *Service) crowded() bool { return s.directory.Count() > s.thresholds.crowd }

// replyTurns returns how many connections may work on long replies at a time. A crowd leaves a processor free even if there are only
// two. The links wait until all connections that were woken before them have run, and on that processor each only takes a moment to pause.
func (s *Service) replyTurns() int {
	switch turns := s.opt.CostlySteps; {
	case turns == 0:
		return math.MaxInt
	case s.crowded():
		return max(turns-1, 1)
	default:
		return turns
	}
}

// watchTurns returns how many connections may change many watches at a time. Watches have one lock, so more than one would only wait
// with the state locked.
func (s *Service) watchTurns() int {
	if s.opt.CostlySteps == 0 {
		return math.MaxInt
	}
	return 1
}
