package coordinate

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/coordinate/job"
	"github.com/zabkeeper/zabkeeper/cli/internal/coordinate/sessionholder"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

const (
	// backgroundInterval is how often the programs that the command has left are checked. Those that end
	// before the first check, such as the last reader of a pipe, cause neither a message nor a signal.
	backgroundInterval = 100 * time.Millisecond
	// namedProgramsMax is how many of those programs a message names.
	namedProgramsMax = 5
)

// endBackground ends the programs that the command of 'zabkeeper elect' has left, so that the next
// leader can start.
func (l *lockedCommand) endBackground(j *job.Job, held *recipes.Held, timeout time.Duration) {
	if !j.Running() {
		return
	}
	select {
	case <-time.After(backgroundInterval):
	case <-held.Lost():
	}
	if j.Running() {
		l.endLeftovers(j, held, timeout)
	}
}

// awaitBackground keeps the lock until the programs that the command has left have ended or detached. It returns
// the command's status, unless a signal or the loss of the lock has cut their work short.
func (l *lockedCommand) awaitBackground(j *job.Job, held *recipes.Held, timeout time.Duration, status int) (_ int, lost bool) {
	tick := time.NewTicker(backgroundInterval)
	defer tick.Stop()
	var reporter sync.WaitGroup
	defer reporter.Wait()
	for announced := false; j.Working(); {
		select {
		case <-tick.C:
			if !announced && j.Working() {
				announced = true
				names := programNames(j)
				// A write that blocks on a full pipe must not delay the reaction to a lost lock.
				reporter.Go(func() {
					l.notify("the command has ended; keeping %s while it has programs running%s; "+
						"to release it without waiting for them, use --leave-running", l.path, names)
				})
			}
		case s := <-j.Events():
			j.Handle(s)
		case s := <-l.signals:
			if sessionholder.Number(s) == syscall.SIGKILL { // the supervisor was killed
				j.Signal(syscall.SIGKILL)
			}
			l.endLeftovers(j, held, timeout)
			return 128 + int(sessionholder.Number(s)), false
		case <-held.Lost():
			l.endAfterLoss(j, held, timeout)
			return statusLost, true
		}
	}
	return status, false
}

// endLeftovers ends the rest of a job whose command has ended.
func (l *lockedCommand) endLeftovers(j *job.Job, held *recipes.Held, timeout time.Duration) {
	j.TerminateOnce()
	l.end(j, held, timeout, "the command has left programs running; stopping them before "+l.path+" is released")
}

// programNames lists the programs of a job in parentheses, or returns "" if the system does not tell them.
func programNames(j *job.Job) string {
	names := j.Programs()
	if len(names) == 0 {
		return ""
	}
	if more := len(names) - namedProgramsMax; more > 0 {
		names = append(names[:namedProgramsMax], fmt.Sprintf("and %d more", more))
	}
	return " (" + wording.PrintableLine(strings.Join(names, ", ")) + ")"
}
