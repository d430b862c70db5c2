package top

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestTokensOnlyShowClientsAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var issued tokens
		secret, digest := newToken()
		issued.add(digest)
		check := func(op Op, token string, want error) {
			t.Helper()
			if err := issued.admit(&Request{Op: op, Token: token}); !errors.Is(err, want) {
				t.Errorf("%s with %q: got %v, want %v", op, token, err, want)
			}
		}
		time.Sleep(TokenTime - time.Second)
		check(OpReport, secret, nil)
		check(OpOwner, secret, nil)
		check(OpReport, digest, ErrNotOperator)
		for _, op := range []Op{OpEnd, OpSlow, OpRelease, OpToken} {
			check(op, secret, ErrNotOperator)
		}
		time.Sleep(time.Second)
		check(OpReport, secret, ErrNotOperator)

		for range 2 * tokensMax {
			secret, digest = newToken()
			issued.add(digest)
		}
		check(OpReport, secret, nil)
		if len(issued.valid) != tokensMax {
			t.Errorf("%d tokens are kept", len(issued.valid))
		}
	})
}
