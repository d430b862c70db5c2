//go:build linux

package network

import (
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	frameBytesMax = 2048
	// queueFrames bounds the frames in flight from one member to another. Further frames are dropped.
	queueFrames = 8192
	membersMax  = 33
)

// frameSwitch connects TAP devices, and delays or drops frames as their links say. It keeps the order of frames between two members.
type frameSwitch struct {
	links   [membersMax][membersMax]atomic.Pointer[Link] // by sender and receiver; nil means no delay, loss or limit
	mu      sync.Mutex
	members [membersMax]*tapMember
	wg      sync.WaitGroup
	done    chan struct{}
}

type tapMember struct{ device *os.File }

type delayedFrame struct {
	due   time.Time
	bytes []byte
}

// openTap creates a TAP device. Closing the file removes it.
func openTap(name string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("/dev/net/tun: %w", err)
	}
	request, err := unix.NewIfreq(name)
	if err == nil {
		request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("TAP device %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// tap creates the device of a member, in a namespace or on the host.
func (s *Namespaces) tap(id int, namespace string) {
	name := s.name
	if namespace != "" {
		name = namespace
	}
	device, err := openTap(name)
	if err != nil {
		s.fail(err)
		return
	}
	s.frames.join(id, device)
	if namespace != "" {
		s.run("ip", "link", "set", name, "netns", namespace, "name", "inside")
	}
}

func (f *frameSwitch) join(id int, device *os.File) {
	m := &tapMember{device: device}
	f.mu.Lock()
	f.members[id] = m
	f.mu.Unlock()
	f.wg.Go(func() { f.read(id, m) })
}

// read queues the frames of a member for their targets. The last byte of a hardware address is the member's number
// plus one.
func (f *frameSwitch) read(id int, m *tapMember) {
	var queues [membersMax]chan delayedFrame
	var wires [membersMax]wire
	for {
		b := make([]byte, frameBytesMax)
		n, err := m.device.Read(b)
		if err != nil {
			return
		}
		if n < 14 || b[5] == 0 || int(b[5]) > membersMax || b[0] != 2 {
			continue // a broadcast, which no member needs
		}
		to := int(b[5]) - 1
		f.mu.Lock()
		target := f.members[to]
		f.mu.Unlock()
		if target == nil {
			continue
		}
		if queues[to] == nil {
			q := make(chan delayedFrame, queueFrames)
			queues[to], wires[to].random = q, rand.New(rand.NewPCG(uint64(id), uint64(to)))
			f.wg.Go(func() {
				if err := f.write(target, q); err != nil {
					log.Printf("the link from %d to %d has failed: %v", id, to, err)
				}
			})
		}
		var link Link
		if l := f.links[id][to].Load(); l != nil {
			link = *l
		}
		due, arrives := wires[to].transmit(link, time.Now(), n)
		if !arrives {
			continue
		}
		select {
		case queues[to] <- delayedFrame{due, b[:n]}:
		default:
		}
	}
}

// write delivers frames to a member when they are due.
func (f *frameSwitch) write(member *tapMember, queue chan delayedFrame) error {
	alarm, err := newAlarm()
	if err != nil {
		return err
	}
	defer alarm.close()
	for {
		select {
		case l := <-queue:
			if err := alarm.sleepUntil(l.due); err != nil {
				return err
			}
			// If the device is down, the frame is lost.
			_, _ = member.device.Write(l.bytes)
		case <-f.done:
			return nil
		}
	}
}

func (f *frameSwitch) close() {
	close(f.done)
	f.mu.Lock()
	for _, m := range f.members {
		if m != nil {
			_ = m.device.Close()
		}
	}
	f.mu.Unlock()
	f.wg.Wait()
}
