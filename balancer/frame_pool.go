package balancer

import "sync"

const (
	// poolStepBytes is the difference between the capacities of two pools' buffers.
	poolStepBytes = 32 << 10
	// pooledBytesMax is enough for ZooKeeper's largest value, with its path and stat.
	pooledBytesMax = 1<<20 + poolStepBytes
)

// framePool implements conntrack.Buffers. Allocating and collecting a buffer for a long frame costs more than relaying
// the frame. A buffer counts against ledgersBytesMax while a ledger has it. The pool has only what would otherwise be
// garbage, and is collected like it.
type framePool [pooledBytesMax/poolStepBytes + 1]sync.Pool

func isPooled(size int) bool { return size > poolStepBytes && size <= pooledBytesMax }

func (p *framePool) Get(size int) []byte {
	if !isPooled(size) {
		return make([]byte, 0, size)
	}
	steps := (size + poolStepBytes - 1) / poolStepBytes
	if b, ok := p[steps].Get().(*[]byte); ok {
		return *b
	}
	return make([]byte, 0, steps*poolStepBytes)
}

func (p *framePool) Put(b []byte) {
	if isPooled(cap(b)) && cap(b)%poolStepBytes == 0 {
		p[cap(b)/poolStepBytes].Put(new(b[:0]))
	}
}
