package socket

import (
	"bytes"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// stuckWriter returns a writer whose client never reads. A write that waits for it fails.
func stuckWriter(t *testing.T) *recordWriter {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	nc, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = nc.Close() })
	require.NoError(t, nc.SetWriteDeadline(time.Now().Add(20*time.Second)))
	return &recordWriter{socket: NewSender(nc)}
}

// moreThanASocketTakes exceeds the buffers of both ends.
const moreThanASocketTakes = 32 << 20

// The event loop holds the writer, and must never wait for a client.
func TestHeldRecordsAreNotSentHoweverLong(t *testing.T) {
	w := stuckWriter(t)
	require.True(t, w.hold())
	require.NoError(t, w.write(make([]byte, moreThanASocketTakes)))
	require.NoError(t, w.uncork())
	require.Len(t, *w.collected, moreThanASocketTakes)

	all, err := w.release()
	require.NoError(t, err)
	require.False(t, all)
	require.False(t, w.hold(), "further records could overtake the unsent ones")
}

func TestUnsentRecordsShareNoPooledBuffer(t *testing.T) {
	w := stuckWriter(t)
	require.True(t, w.hold())
	require.NoError(t, w.write(bytes.Repeat([]byte{1}, moreThanASocketTakes)))
	pooled := *w.collected
	_, err := w.release()
	require.NoError(t, err)
	require.NotEmpty(t, w.unsent)

	clear(pooled) // as the next connection would overwrite it
	require.Equal(t, len(w.unsent), bytes.Count(w.unsent, []byte{1}))
}
