package conntrack

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/wire"
)

var (
	anna  = sasl.Credentials{User: "anna", Password: "a"}
	users = sasl.NewDigestMD5(map[string]string{"anna": "a", "bert": "a"}).WithOld(map[string]string{"anna": "old"})
)

// answerToken plays a server that answers a failed login without an error.
func answerToken(server sasl.Conversation, request []byte) []byte {
	token, _ := server.Respond(tokenIn(request[requestHeadBytes:]))
	return reply(xidOf(request), 0, wire.OK, (&wire.SASLToken{Token: token}).Append(nil))
}

// logIn opens a connection with anna's credentials, whose client sends a token to each of these servers.
func logIn(t *testing.T, client sasl.Credentials, servers ...sasl.Conversation) *connection {
	t.Helper()
	c := open(t)
	c.options.Credentials = anna
	login, token := client.Begin(), []byte{}
	for _, server := range servers {
		frame := request(1, wire.OpSASL, (&wire.SASLToken{Token: token}).Append(nil))
		c.send(frame)
		answer := answerToken(server, frame)
		c.pass(answer)
		token, _, _ = login.Respond(tokenIn(answer[replyHeadBytes:]))
	}
	return c
}

func TestLoginIsRepeatedWithANewNonce(t *testing.T) {
	first, second := users.Begin(), users.Begin()
	c := logIn(t, anna, first, first)
	c.expect(nil, answerToken(second, c.moveOn()))
	require.True(t, c.HasOwnRequests())
	c.expect(nil, answerToken(second, c.Unsent()), caughtUp(110))
	require.False(t, c.Moving())
	user, _ := second.Name()
	require.Equal(t, "anna", user)

	third := sasl.NewDigestMD5(map[string]string{"anna": "changed"}).Begin()
	c.expect(nil, answerToken(third, c.moveOn()))
	got, end := c.receive(answerToken(third, c.Unsent()), event(111, wire.EventNodeDeleted, "/a"))
	require.Empty(t, got)
	require.Equal(t, LoginRefused, end)
}

func TestNoOtherClientGetsTheLogin(t *testing.T) {
	for _, client := range []sasl.Credentials{{User: "bert", Password: "a"}, {User: "anna", Password: "wrong"}, {User: "anna", Password: "old"}} {
		server := users.Begin()
		require.Equal(t, SASL, logIn(t, client, server, server).lose(), client)
	}
	require.Equal(t, SASL, logIn(t, anna, users.Begin(), users.Begin()).lose(), "a right token that the server has not confirmed")
	require.Equal(t, Interrupted, logIn(t, anna, users.Begin()).lose(), "half a login")
	require.Equal(t, renewalOf(wire.SetWatches{RelativeZxid: opened}), logIn(t, anna).moveOn(), "no login")
}
