package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/internal/wait"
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

// await polls until holds returns true, the server ends, or the limit is reached.
func (s *server) await(ctx context.Context, what string, limit time.Duration, holds func() bool) error {
	if err := s.Await(ctx, limit, holds); err != nil {
		return fmt.Errorf("server %d: %s: %w", s.number, what, err)
	}
	return nil
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	wait.For(d, ctx.Done())
	return context.Cause(ctx)
}
