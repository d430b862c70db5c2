package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// dialStep is a step in opening a connection to another server.
type dialStep string

const (
	stepLookup dialStep = "name lookup"
	stepTCP    dialStep = "TCP connection"
	stepTLS    dialStep = "TLS handshake"
	stepLogin  dialStep = "login"
	stepHello  dialStep = "hello"
)

// failedDialStep returns the step in which Options.Dial has failed.
func failedDialStep(err error) dialStep {
	if _, is := errors.AsType[*net.DNSError](err); is {
		return stepLookup
	}
	if op, is := errors.AsType[*net.OpError](err); is && op.Op == "dial" {
		return stepTCP
	}
	return stepTLS
}

func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// repeatedWords matches the beginning of an error that adds nothing to the address and the step.
var repeatedWords = regexp.MustCompile(`^(peer|TLS with \S+): `)

// describeDialFailure returns the end of a sentence that begins with "cannot connect to server N".
func describeDialFailure(address string, step dialStep, err error) string {
	// A TLS refusal may arrive only during a later step, but it still counts as a failed handshake.
	if _, is := errors.AsType[*EncryptionError](err); is {
		step = stepTLS
	}
	if lookup, is := errors.AsType[*net.DNSError](err); is {
		err = errors.New(lookup.Err)
	} else if isTimeout(err) {
		return fmt.Sprintf("at %s: the %s timed out", address, step)
	} else if code, is := errors.AsType[syscall.Errno](err); is {
		err = code // keep only the errno, because the full error names the local port, which differs in each attempt
	}
	return fmt.Sprintf("at %s: the %s failed: %s", address, step, repeatedWords.ReplaceAllString(err.Error(), ""))
}

// failedDialLifetime is how long a failed dial is reported. The report must expire, because a leader_port may never be
// dialled again.
const failedDialLifetime = time.Minute

// failedDials remembers the last dial of each peer's ports, if that dial has failed recently.
type failedDials struct {
	mu   sync.Mutex
	last map[peerPort]failedDial
}

type peerPort struct {
	id   zxid.ServerID
	port port
}

type failedDial struct {
	at   time.Time
	text string
}

func (f failedDial) isRecent() bool { return time.Since(f.at) < failedDialLifetime }

// recordResult records the result of a dial. A refused hello counts as a success here: the connection works, and the Handler
// reports the refusal.
func (d *failedDials) recordResult(to peerPort, address string, step dialStep, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil || errors.Is(err, ErrHello) {
		// If this port was down, that outage also explains an earlier failure at leader_port, so forget that failure
		// too.
		if _, wasDown := d.last[to]; wasDown {
			delete(d.last, peerPort{to.id, portLeader})
		}
		delete(d.last, to)
		return
	}
	if d.last == nil {
		d.last = map[peerPort]failedDial{}
	}
	maps.DeleteFunc(d.last, func(_ peerPort, f failedDial) bool { return !f.isRecent() })
	text := fmt.Sprintf("cannot connect to the %v of server %d %s", to.port, to.id, describeDialFailure(address, step, err))
	d.last[to] = failedDial{time.Now(), text}
}

// DescribeFailedDials says, for each peer to which this server has recently failed to connect, at which
// port and in which step.
func (t *Transport) DescribeFailedDials() (texts []string) {
	byServer := t.FailedDialsByServer()
	for _, id := range slices.Sorted(maps.Keys(byServer)) {
		texts = append(texts, byServer[id])
	}
	return texts
}

// FailedDialsByServer is DescribeFailedDials with the number of each peer.
func (t *Transport) FailedDialsByServer() map[uint32]string {
	texts := map[uint32]string{}
	peers := t.roster.Load().peers
	t.failedDials.mu.Lock()
	defer t.failedDials.mu.Unlock()
	for id := range peers {
		for _, p := range []port{portElection, portLeader} {
			if f := t.failedDials.last[peerPort{id, p}]; f.isRecent() {
				texts[uint32(id)] = f.text
				break
			}
		}
	}
	return texts
}
