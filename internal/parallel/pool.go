package parallel

import "sync"

// Pool is like For, but reuses its goroutines from one loop to the next. A new goroutine must grow its stack, which
// costs more than a request to a server. Create a Pool with NewPool, use it from one goroutine, and close it.
type Pool struct {
	limit, workers int
	iterations     chan int
	do             func(i int)
	running        sync.WaitGroup
}

// NewPool returns a Pool that runs at most 'limit' iterations at a time. The limit must be positive.
func NewPool(limit int) *Pool { return &Pool{limit: limit, iterations: make(chan int, limit)} }

// For calls do(i) for each i from 0 to n-1.
func (p *Pool) For(n int, do func(i int)) {
	for ; p.workers < min(n, p.limit); p.workers++ {
		go p.work()
	}
	p.do = do
	p.running.Add(n)
	for i := range n {
		p.iterations <- i
	}
	p.running.Wait()
}

func (p *Pool) work() {
	for i := range p.iterations {
		p.do(i)
		p.running.Done()
	}
}

// Close ends the goroutines.
func (p *Pool) Close() { close(p.iterations) }
