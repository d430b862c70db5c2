package tree

// A node's text is its name, data and revision, which are stored in the memory of its block (see text.go). Texts that
// were replaced, shortened or freed stay there until the block is repacked. Tree.Bytes does not count them, so the
// store must reclaim them. At the end of a transaction, it repacks the blocks whose memory is much larger than their
// live texts. Blocks that exceed that transaction's budget wait for later transactions.
const (
	// unusedBytesTolerated is how much unused text a store tolerates in total before it repacks any block. So a queue of small
	// znodes, whose blocks empty one after the other, is never copied.
	unusedBytesTolerated = 512 << 10
	// blockSlackBytes is how much unused memory a block may always have without being repacked.
	blockSlackBytes = 32 << 10
)

// releaseText notes that n no longer uses this many bytes of its block's text.
func (n *znode) releaseText(bytes int) {
	if store := n.block().store; store != nil {
		store.addUnused(uint32(n.id>>blockBits), bytes)
	}
}

func (s *nodeStore) addUnused(number uint32, bytes int) {
	s.blockSpaces[number].unused += bytes
	s.unused += bytes
	if s.unused > unusedBytesTolerated {
		s.checkFragmentation(number)
	}
}

func (s *nodeStore) clearUnused(number uint32) {
	s.unused -= s.blockSpaces[number].unused
	s.blockSpaces[number].unused = 0
}

// checkFragmentation queues a block for reclaim if it is fragmented.
func (s *nodeStore) checkFragmentation(number uint32) {
	space := &s.blockSpaces[number]
	if !space.queuedForReclaim && s.isFragmented(number) {
		space.queuedForReclaim = true
		s.fragmented = append(s.fragmented, number)
	}
}

// isFragmented reports whether a block should be repacked. The method 'repack' leaves 25% free for changes, and
// isFragmented tolerates more waste than that. So a block is repacked again only after many changes, and the cost of
// copying stays proportional to the changes.
func (s *nodeStore) isFragmented(number uint32) bool {
	b := s.blocks[number]
	space := &s.blockSpaces[number]
	if b == nil || space.used == 0 {
		return false
	}
	live := int(b.textUsed) - space.unused
	if space.used < blockNodes && space.unused < live/8 {
		return false // the free space is reserved for new nodes
	}
	return int(b.textSize)-live > blockSlackBytes+live*3/8
}

// reclaim repacks fragmented blocks, as far as the budget of the transaction allows.
func (s *nodeStore) reclaim() {
	for len(s.fragmented) > 0 && s.mayRepack() {
		last := len(s.fragmented) - 1
		number := s.fragmented[last]
		s.fragmented = s.fragmented[:last]
		s.blockSpaces[number].queuedForReclaim = false
		if s.isFragmented(number) {
			s.blocks[number].repack(0, textDemand{})
		}
	}
}
