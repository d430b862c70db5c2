package client

import (
	"context"
	"errors"
	"time"
)

// RequestInfo describes a finished request to Options.OnRequest. It has no data and no credentials.
type RequestInfo struct {
	// Op is the operation, as in OpError: "get", "set", "create", "delete", "exists", "children", "multi" and so on.
	// There are about twenty, so it can label a metric.
	Op string
	// Path is relative to the chroot. For a multi, it is the path of the first operation. It is empty for a request
	// without a path.
	Path string
	// Err is nil, or why the request failed, such as ErrNoNode. Describe puts it into words. Err is nil if "exists"
	// finds no znode, and if only some reads of a "multiRead" fail.
	Err error
	// Start is when the request was made. Duration includes the wait for a connection, and the attempts of Options.RetryReads.
	Start    time.Time
	Duration time.Duration
}

// startRequest returns the start time for reportRequest. It reads the clock only if Options.OnRequest is set.
func (c *Client) startRequest() time.Time {
	if c.opt.OnRequest == nil {
		return time.Time{}
	}
	return time.Now()
}

// reportRequest calls Options.OnRequest, if it is set. It skips a request for an extension that the server lacks: such
// a request was never sent, and its caller usually falls back to ZooKeeper's operations.
func (c *Client) reportRequest(ctx context.Context, name, path string, start time.Time, err error) {
	if c.opt.OnRequest == nil || errors.Is(err, ErrUnsupported) {
		return
	}
	c.opt.OnRequest(ctx, RequestInfo{
		Op:       name,
		Path:     path,
		Err:      err,
		Start:    start,
		Duration: time.Since(start),
	})
}

// doAndReport sends a request whose reply has no body, and reports the request to Options.OnRequest.
func (c *Client) doAndReport(ctx context.Context, name, path string, req *request) error {
	start := c.startRequest()
	_, err := c.do(ctx, req)
	c.reportRequest(ctx, name, path, start, err)
	return err
}
