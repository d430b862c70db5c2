package wire

import "encoding/binary"

const (
	// FrameBytesMax is the largest payload a default ZooKeeper peer accepts.
	FrameBytesMax = 0xFFFFF
	// FrameHeaderBytes is the size of the length before every payload.
	FrameHeaderBytes = 4
	// RequestHeaderBytes is the minimum payload of frames after the connect request. A server
	// closes the connection on a shorter one.
	RequestHeaderBytes = 8
	// ReplyHeaderBytes is the size of a reply without a body.
	ReplyHeaderBytes = 16
)

// FrameLength reads the length of a frame and reports whether a server with the given limit accepts it.
func FrameLength(b [FrameHeaderBytes]byte, limit int) (int, bool) {
	n := int32(binary.BigEndian.Uint32(b[:]))
	return int(n), n >= 0 && int64(n) <= int64(limit)
}

// BeginFrame reserves space for the frame length. The caller must save len(dst) before the call, and later pass that
// value to EndFrame.
func BeginFrame(dst []byte) []byte { return append(dst, 0, 0, 0, 0) }

// EndFrame fills in the length of the frame that began at offset start.
func EndFrame(dst []byte, start int) []byte {
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-FrameHeaderBytes))
	return dst
}
