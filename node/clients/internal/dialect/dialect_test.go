package dialect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity/identitytest"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

func newClient(t *testing.T) *Client {
	s := identitytest.NewServer(t, auth.Options{})
	return new(New(&Settings{FrameBytesMax: 1000, ReplyBytesMax: 500, Log: s.Log}, s.Client()))
}

func TestLimitsOfRequestsDependOnTheLibrary(t *testing.T) {
	c := newClient(t)
	require.Equal(t, 1000, c.requestLimit(wire.OpMultiRead))
	require.Equal(t, setWatchesBytesMax, c.requestLimit(wire.OpSetWatches))
	c.reader.Keeper = true
	c.RaiseLimitIfClickHouse()
	require.Equal(t, keeperFrameBytesMax, c.requestLimit(wire.OpMultiRead))
	require.Equal(t, 1000, c.requestLimit(wire.OpSetData))
}

func TestOnlyClientsWithALimitOfTheirOwnGetNewErrors(t *testing.T) {
	for ownLimit, want := range map[int]wire.ErrorCode{0: wire.ErrMarshalling, 400: wire.ErrReplyTooLarge, 2000: wire.OK} {
		c := newClient(t)
		c.reader.ReplyBytesMax = ownLimit
		var out output.Output
		reply := out.BeginReply(wire.ReplyHeader{})
		reply.SetBuffer(append(reply.Buffer(), make([]byte, 600)...))
		require.Equal(t, want != wire.OK, c.FailReadReplyIfTooLong(&pipeline.Request{Op: wire.OpGetData}, reply))
		var header wire.ReplyHeader
		header.Decode(new(wire.NewReader(reply.Buffer()[wire.FrameHeaderBytes:])))
		require.Equal(t, want, header.Err)
	}
}

func TestATLSHelloIsNoLongRequest(t *testing.T) {
	c := newClient(t)
	c.LogInvalidFrame([]byte{0x16, 3, 1, 5}, false)
	counted := c.settings.Log.Counters()
	require.EqualValues(t, 1, counted.BadHandshakes.Load())
	require.Zero(t, counted.TooLong.Load())
}
