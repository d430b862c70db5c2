package sessionholder

import (
	"os"
	"os/signal"
	"syscall"
)

// Catch is signal.Notify for those of the signals that are not ignored, as HUP is under nohup. The command inherits that they are ignored.
// Go's runtime keeps that only for HUP, INT and the signals of job control. It replaces the other handlers before any of our code runs.
func Catch(to chan<- os.Signal, signals ...os.Signal) {
	for _, s := range signals {
		if !signal.Ignored(s) {
			signal.Notify(to, s)
		}
	}
}

// EndSignals ask a lock to end. It passes them on to its command.
var EndSignals = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT}

// relayed is a signal that the supervisor has received.
type relayed struct {
	number  syscall.Signal
	toGroup bool // the terminal has sent it to the supervisor's whole process group
}

func (r relayed) Signal()        {}
func (r relayed) String() string { return r.number.String() }

// Number returns the number of a signal, which may be a relayed one.
func Number(s os.Signal) syscall.Signal {
	if r, is := s.(relayed); is {
		return r.number
	}
	return s.(syscall.Signal)
}
