package auth

import (
	"crypto/sha1"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPlaceholderIsNoPasswordOfTheSuperUser(t *testing.T) {
	for _, c := range []struct {
		login            string
		admits, detected bool
	}{
		{"super:pw", true, false},
		{"super:", false, true},
		{"super:\n", false, true},
		{"super", false, false},
		{"super:${ADMIN_PASSWORD}", false, false},
	} {
		id := (&digest{newHash: sha1.New}).idOf([]byte(c.login))
		p, err := New(Options{SuperDigest: id})
		require.NoError(t, err)
		ids, err := p.Identify("digest", []byte(c.login), &Connection{})
		require.Equal(t, c.admits, err == nil, c.login)
		require.Equal(t, c.admits, IsSuperUser(ids), c.login)
		require.Equal(t, c.detected, IsPlaceholderDigest("SHA1", id), c.login)
	}
	require.True(t, IsPlaceholderDigest("SHA1", "super:${DIGEST}"))
	require.False(t, IsPlaceholderDigest("SHA1", ""))
}
