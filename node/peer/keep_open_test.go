package peer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The receiver renews its deadline with every frame, so SendKeepAlive must send one that it accepts and ignores.
func TestKeepOpenSendsAFrameWithoutAMessage(t *testing.T) {
	var transport Transport
	sender := &electionSender{askFrames: make(chan []byte, 1)}
	transport.roster.Store(&roster{senders: map[zxid.ServerID]*electionSender{2: sender}})
	transport.SendKeepAlive(3)
	require.Empty(t, sender.askFrames)

	transport.SendKeepAlive(2)
	require.Len(t, sender.askFrames, 1)
	payload := (<-sender.askFrames)[frameHeaderSize:]
	require.False(t, transport.handleRequestFrame(1, payload))
	require.NoError(t, decodeElection(payload, func(m *election.Message) error {
		t.Errorf("the frame has the message %v", m.Kind)
		return nil
	}))
}
