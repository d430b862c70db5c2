package main

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// now is the virtual clock.
var now = time.Millisecond

// tasks are all workers, in the order in which they run.
var tasks []*task

// task stands in for the goroutine of a worker.
type task struct {
	worker   worker.Worker
	woken    bool
	deadline time.Duration // 0 for none
}

func (t *task) wake() { t.woken = true }

// run steps the worker while it has work, and reports whether it had any.
func (t *task) run() (ran bool) {
	for t.woken || t.deadline > 0 && t.deadline <= now {
		t.woken = false
		ran = true
		next := t.worker.Step()
		t.deadline = next.At
		t.woken = t.woken || next.State == worker.Again
	}
	return ran
}

// runUntilIdle runs the tasks until none has work.
func runUntilIdle() {
	for again := true; again; {
		again = false
		for i := 0; i < len(tasks); i++ { // a task may start others
			again = tasks[i].run() || again
		}
	}
}
