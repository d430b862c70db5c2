package dialect

import (
	"encoding/binary"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/input"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	// keeperFrameBytesMax limits a multiRead of ClickHouse, which reads all entries of a table's queue at once.
	keeperFrameBytesMax = 15 << 20
	// setWatchesBytesMax limits a setWatches. It is high because some clients renew all their watches in one request,
	// and could never reconnect if that request were refused.
	setWatchesBytesMax = 8 << 20
	// mirrorFrameBytesMax limits requests that copy another cluster. That cluster may have accepted longer requests than
	// this one does, and its transactions can be longer than the requests that caused them.
	mirrorFrameBytesMax = 15<<20 + 64<<10

	// headersBytes is the length of a request's frame before its body.
	headersBytes = wire.FrameHeaderBytes + wire.RequestHeaderBytes
)

// RaiseLimitForMirroring raises the limit for the requests of an operator who copies another cluster.
func (c *Client) RaiseLimitForMirroring() { c.frameBytesMax = mirrorFrameBytesMax }

// RaiseLimitIfClickHouse raises the limit if the client has turned out to be ClickHouse.
func (c *Client) RaiseLimitIfClickHouse() {
	if c.reader.Keeper {
		c.frameBytesMax = max(c.frameBytesMax, keeperFrameBytesMax)
	}
}

// PeekRequest is input.Buffer.PeekFrame with the size limit for the request's operation. Only the goroutine that steps the
// connection calls it, and needs no lock.
func (c *Client) PeekRequest(in *input.Buffer) (payload []byte, ok bool) {
	payload, ok = in.PeekFrame(c.settings.FrameBytesMax)
	if ok {
		return payload, true
	}
	b := in.Bytes()
	if len(b) >= headersBytes {
		return in.PeekFrame(c.requestLimit(pipeline.OpOf(b[wire.FrameHeaderBytes:])))
	}
	in.SetFrameLength(headersBytes)
	_, ok = wire.FrameLength([4]byte(b), max(c.frameBytesMax, setWatchesBytesMax))
	return nil, ok
}

func (c *Client) requestLimit(op wire.OpCode) int {
	switch {
	case pipeline.IsSetWatches(op):
		return max(c.settings.FrameBytesMax, setWatchesBytesMax)
	case c.frameBytesMax == keeperFrameBytesMax && op != wire.OpMultiRead:
		return c.settings.FrameBytesMax
	}
	return c.frameBytesMax
}

// LogInvalidFrame logs a frame that is too long or has no valid length. b has the frame's first bytes, which usually
// include the path if the client is in a session.
func (c *Client) LogInvalidFrame(b []byte, inSession bool) {
	const tlsHandshake, tlsMajorVersion = 0x16, 3
	if !inSession && b[0] == tlsHandshake && b[1] == tlsMajorVersion {
		c.who.LogRefusal(clientlog.TLSAtPlainPort, clientlog.Details{})
		return
	}
	d := clientlog.Details{Size: int64(binary.BigEndian.Uint32(b)), Limit: int64(c.frameBytesMax)}
	if inSession && len(b) >= headersBytes {
		op := pipeline.OpOf(b[wire.FrameHeaderBytes:])
		d.Limit = int64(c.requestLimit(op))
		d.Path = string(pipeline.PathOf(op, b[headersBytes:]))
	}
	c.logOversized("request", clientlog.RequestTooLong, d)
}

// nearsFrameLimit reports whether a message is long enough to warn of. ClickHouse has no such limit.
func (c *Client) nearsFrameLimit(bytes int) bool {
	return bytes > c.settings.FrameBytesMax/4*3 && !c.reader.Keeper
}

// WarnIfWriteNearLimit warns of a write that is close to the size limit. It ignores writes that are long on purpose: the multis of
// zabkeeper's own commands, and the batches that a live migration copies (OpMirror).
func (c *Client) WarnIfWriteNearLimit(op wire.OpCode, body []byte) {
	size := wire.RequestHeaderBytes + len(body)
	longOnPurpose := op == wire.OpMirror || op == wire.OpMulti && c.reader.Native
	if !c.nearsFrameLimit(size) || longOnPurpose {
		return
	}
	c.logOversized("request", clientlog.LongWrite,
		clientlog.Details{Path: string(pipeline.PathOf(op, body)), Size: int64(size), Limit: int64(c.settings.FrameBytesMax)})
}
