package topserver

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/top"
)

func TestTokensEndWhenAnAdministratorIsRemoved(t *testing.T) {
	var issued tokens
	secret, digest := newToken()
	issued.add(digest, []string{"CN=alice", "CN=bob"})
	r := &top.Request{Op: top.OpReport, Token: secret}
	require.NoError(t, issued.authorize(r, []string{"CN=bob", "CN=carol", "CN=alice"}))
	require.ErrorIs(t, issued.authorize(r, []string{"CN=alice", "CN=carol"}), top.ErrNotOperator)
}

func TestTokensOnlyShowClientsAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var issued tokens
		secret, digest := newToken()
		issued.add(digest, nil)
		check := func(op top.Op, token string, want error) {
			t.Helper()
			if err := issued.authorize(&top.Request{Op: op, Token: token}, nil); !errors.Is(err, want) {
				t.Errorf("%s with %q: got %v, want %v", op, token, err, want)
			}
		}
		time.Sleep(top.TokenTime - time.Second)
		check(top.OpReport, secret, nil)
		check(top.OpOwner, secret, nil)
		check(top.OpReport, digest, top.ErrNotOperator)
		for _, op := range []top.Op{top.OpEnd, top.OpSlow, top.OpRelease, top.OpToken} {
			check(op, secret, top.ErrNotOperator)
		}
		time.Sleep(time.Second)
		check(top.OpReport, secret, top.ErrNotOperator)

		for range 2 * tokensMax {
			secret, digest = newToken()
			issued.add(digest, nil)
		}
		check(top.OpReport, secret, nil)
		if len(issued.valid) != tokensMax {
			t.Errorf("%d tokens are kept", len(issued.valid))
		}
	})
}
