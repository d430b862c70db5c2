package tree

// Texts that were replaced, shortened or freed stay in the memory of their block until it is repacked. Tree.Bytes does not count
// them, so the store gives them back: it repacks a block whose memory is much larger than its texts, at the end of the
// transaction. What exceeds the budget of that transaction waits for the next ones.
const (
	// deadBytesKept is how much dead text a store tolerates anywhere. So a queue of small znodes, whose blocks empty one
	// after the other, is never copied.
	deadBytesKept = 512 << 10
	// wasteBytesKept is how much of a block's memory may be unused in any case.
	wasteBytesKept = 32 << 10
)

// abandonText notes that n no longer uses this many bytes of its block's text.
func (n *znode) abandonText(bytes int) {
	if store := n.block().store; store != nil {
		store.addDead(uint32(n.id>>blockBits), bytes)
	}
}

func (s *nodeStore) addDead(number uint32, bytes int) {
	s.rooms[number].dead += bytes
	s.dead += bytes
	if s.dead > deadBytesKept {
		s.checkWaste(number)
	}
}

func (s *nodeStore) clearDead(number uint32) {
	s.dead -= s.rooms[number].dead
	s.rooms[number].dead = 0
}

// checkWaste leaves a block to reclaim if it is wasteful.
func (s *nodeStore) checkWaste(number uint32) {
	r := &s.rooms[number]
	if !r.due && s.isWasteful(number) {
		r.due = true
		s.wasteful = append(s.wasteful, number)
	}
}

// isWasteful reports whether a block should be repacked. It allows more than the quarter that repack leaves for changes, so
// that the copying stays in proportion to the changes.
func (s *nodeStore) isWasteful(number uint32) bool {
	b := s.blocks[number]
	r := &s.rooms[number]
	if b == nil || r.used == 0 {
		return false
	}
	live := int(b.textUsed) - r.dead
	if r.used < blockNodes && r.dead < live/8 {
		return false // the rest is room for new nodes
	}
	return int(b.textSize)-live > wasteBytesKept+live*3/8
}

// reclaim repacks wasteful blocks, as far as the budget of the transaction allows.
func (s *nodeStore) reclaim() {
	for len(s.wasteful) > 0 && s.mayRepack() {
		last := len(s.wasteful) - 1
		number := s.wasteful[last]
		s.wasteful = s.wasteful[:last]
		s.rooms[number].due = false
		if s.isWasteful(number) {
			s.blocks[number].repack(0, demand{})
		}
	}
}
