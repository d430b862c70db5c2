package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/process"
)

// server is one process of an ensemble.
type server struct {
	*process.Process
	number int // from 1
	dir    string
	host   string
	enter  []string // a command that runs a program on that host
	client string   // host:port
	ports  [3]int   // client, peers, election
}

// endTimeout is how long a server has to end after it was asked to.
const endTimeout = 20 * time.Second

// launch starts the server. Its output goes to a file beside its data.
func (s *server) launch(command []string) (err error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = s.dir
	// Ctrl-C is for this program, which then ends its servers in order.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if s.Process, err = process.Start(cmd, filepath.Join(s.dir, "log")); err != nil {
		return fmt.Errorf("server %d: %w", s.number, err)
	}
	return nil
}

// kill ends the server at once.
func (s *server) kill() {
	if s.Running() {
		_ = syscall.Kill(s.PID(), syscall.SIGKILL)
		s.Wait()
	}
}

// errEnded means that the server's process has ended.
var errEnded = errors.New("the server has ended")

// await polls until holds returns true, the server ends, or the limit is reached.
func (s *server) await(ctx context.Context, what string, limit time.Duration, holds func() bool) error {
	for deadline := time.Now().Add(limit); ; {
		if holds() {
			return nil
		}
		if !s.Running() {
			return fmt.Errorf("server %d: %s: %w: %s", s.number, what, errEnded, s.LogTail())
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("server %d: %s: not in %v: %s", s.number, what, limit, s.LogTail())
		}
		if err := pause(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
