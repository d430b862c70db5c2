package identity_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity/identitytest"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

func login(user string) []byte {
	return (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte(user + ":secret")}).Append(nil)
}

func TestCheckFollowsLoginsAndTheMode(t *testing.T) {
	who := identitytest.NewServer(t, auth.Options{Enforce: []string{"digest"}}).Client()
	require.Equal(t, wire.ErrSessionClosedRequireSASLAuth, who.AuthorizeRequest(wire.OpGetData, nil))
	require.Equal(t, wire.OK, who.AuthorizeRequest(wire.OpAuth, nil))
	who.Authenticate(login("app"))
	require.Equal(t, wire.OK, who.AuthorizeRequest(wire.OpSetData, nil))

	who.SetConnectInfo(false, state.ReadOnly)
	require.Equal(t, wire.OK, who.AuthorizeRequest(wire.OpGetData, nil))
	require.Equal(t, wire.ErrNotReadOnly, who.AuthorizeRequest(wire.OpSetData, nil))

	who.SetConnectInfo(true, state.Hidden)
	require.Equal(t, wire.OK, who.AuthorizeRequest(wire.OpPing, nil))
	require.Equal(t, wire.ErrNoAuth, who.AuthorizeRequest(wire.OpGetData, nil), "saying that it is a command makes no client an operator")
}

func TestAFailedLoginAddsNothingAndIsCounted(t *testing.T) {
	s := identitytest.NewServer(t, auth.Options{})
	who := s.Client()
	code := wire.OK
	for i := 0; code == wire.OK; i++ {
		code, _ = who.Authenticate(login(fmt.Sprint("user", i)))
	}
	require.Equal(t, wire.ErrAuthFailed, code)
	require.LessOrEqual(t, len(who.Identities()), tree.IdentitiesMax)
	require.Equal(t, wire.ID{Scheme: "digest", ID: "user0"}, who.RedactedIdentities()[1])
	require.EqualValues(t, 1, s.Log.Counters().AuthFailed.Load())
}
