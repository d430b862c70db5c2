package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

// quietVariable is the environment variable that turns this program into a quiet client of the server that it names. A
// quiet client makes one write after the other, to measure the delay that other clients cause. It needs a process of
// its own: in the process of a crowd, it would wait for Go's scheduler behind thousands of goroutines.
const quietVariable = "COMPARE_QUIET_CLIENT_OF"

// longestWrite starts a quiet client in another process, and calls the function 'load'. It returns the time of the
// client's longest write during that call, in milliseconds.
func longestWrite(ctx context.Context, server string, load func() error) (longest float64, err error) {
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, self)
	cmd.Env = append(os.Environ(), quietVariable+"="+server)
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return 0, err
	}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	lines := bufio.NewReader(out)
	if _, err = lines.ReadString('\n'); err == nil {
		err = load()
	}
	_ = in.Close() // the client then ends, and reports any error itself
	if _, readErr := fmt.Fscanln(lines, &longest); readErr != nil {
		err = errors.Join(err, fmt.Errorf("the quiet client has no result: %w", readErr))
	}
	return longest, errors.Join(err, cmd.Wait())
}

// runAsQuietClientIfAsked returns at once, unless longestWrite has started this process.
func runAsQuietClientIfAsked() {
	server := os.Getenv(quietVariable)
	if server == "" {
		return
	}
	if err := runQuietClient(context.Background(), server, os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "compare: the quiet client:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// runQuietClient prints a line when it is connected, writes until its input ends, and prints its longest time.
func runQuietClient(ctx context.Context, server string, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, crowdTimeout)
	defer cancel()
	session, err := client.Dial(ctx, client.Options{Servers: []string{server}, SessionTimeout: clientsTimeout})
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(out, "connected"); err != nil {
		return err
	}
	took, err := writesDuring(ctx, session, func() error {
		_, err := io.Copy(io.Discard, in)
		return err
	})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, slices.Max(took))
	return errors.Join(err, session.Close(ctx))
}

// quietPause is the time between two writes of a quiet client.
const quietPause = 20 * time.Millisecond

// writesDuring makes one write after the other, at least one, until the function 'load' returns. It returns the times
// of the writes in milliseconds.
func writesDuring(ctx context.Context, c *client.Client, load func() error) (took []float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, crowdTimeout)
	defer cancel()
	loadDone := make(chan error, 1)
	go func() { loadDone <- load() }()
	for {
		begin := time.Now()
		if _, err := c.Set(ctx, benchNode, nil, -1); err != nil {
			return nil, errors.Join(err, <-loadDone)
		}
		took = append(took, millis(time.Since(begin)))
		select {
		case err := <-loadDone:
			return took, err
		case <-time.After(quietPause):
		}
	}
}
