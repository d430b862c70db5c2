package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// probeZooKeeper opens a session and writes to the root node.
func probeZooKeeper(s *processes.Server) error {
	nc, err := net.DialTimeout("tcp", s.Client, queryTimeout)
	if err != nil {
		return err
	}
	defer func() { _ = nc.Close() }()
	_ = nc.SetDeadline(time.Now().Add(queryTimeout))
	conn := rawclient.New(nc, rawclient.BufferMin)
	response, err := conn.Connect(&wire.ConnectRequest{TimeoutMs: 10_000, Password: make([]byte, wire.PasswordBytes)})
	if err == nil && response.TimeoutMs <= 0 {
		err = errors.New("the server did not open a session")
	}
	if err != nil {
		return err
	}
	requests := rawclient.AppendRequest(nil, 1, wire.OpSetData, &wire.SetDataRequest{Path: []byte("/"), Version: -1})
	if _, err := conn.Write(rawclient.AppendRequest(requests, 2, wire.OpCloseSession, nil)); err != nil {
		return err
	}
	h, _, err := conn.Reply()
	if err != nil {
		return err
	}
	_, _, _ = conn.Reply() // if the session is not closed, it times out
	return h.Err.Err()
}

// timeToFirstWrite launches the servers and returns the time until one of them acknowledges a write.
func (e *ensemble) timeToFirstWrite(ctx context.Context) (time.Duration, error) {
	begin := time.Now()
	if err := e.launch(); err != nil {
		return 0, err
	}
	ctx, stop := context.WithTimeout(ctx, serveTimeout)
	defer stop()
	answered := make(chan time.Duration, len(e.servers))
	for _, s := range e.servers {
		go func() {
			for ctx.Err() == nil {
				if e.kind.probe(s) == nil {
					answered <- time.Since(begin)
					return
				}
				_ = pause(ctx, 2*time.Millisecond)
			}
		}()
	}
	select {
	case d := <-answered:
		return d, nil
	case <-ctx.Done():
		return 0, fmt.Errorf("no write was acknowledged in %v: %s", serveTimeout, e.servers[0].LogTail())
	}
}
