package conntrack

// input holds the server's bytes until their frame is complete, so that the loss of a server leaves the client with whole frames.
type input struct {
	buf   []byte
	first int // the bytes before this are handled

	// streaming is how many bytes are still to come of a reply that is relayed in pieces, because there was no memory
	// to buffer it.
	streaming int
}

func (in *input) unhandled() []byte { return in.buf[in.first:] }

func (in *input) memory() int { return max(0, cap(in.buf)-bufferBytes) }

// space returns the free part of the buffer, which is large enough for the frame that has begun.
func (in *input) space(buffers Buffers) []byte {
	rest := in.unhandled()
	size := bufferBytes
	if len(rest) >= replyHeadBytes {
		size = max(size, frameBytes(rest))
	}
	switch {
	case cap(in.buf) < size, cap(in.buf) > 2*size, size == bufferBytes && cap(in.buf) > size:
		old := in.buf
		in.buf = append(buffers.Get(size), rest...)
		buffers.Put(old)
	case in.first > 0:
		in.buf = append(in.buf[:0], rest...)
	}
	in.first = 0
	return in.buf[len(in.buf):cap(in.buf)]
}

func (in *input) received(n int) { in.buf = in.buf[:len(in.buf)+n] }
