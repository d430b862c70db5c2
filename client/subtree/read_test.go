package subtree

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

func TestCounter(t *testing.T) {
	for _, test := range []struct {
		name               string
		cversion, children int32
		want               int64
	}{
		{"a new root", -1, 1, 0},
		{"10 created, 7 deleted", 17, 3, 10},
		{"cversion has wrapped", -4, 2, 1<<31 - 1},
	} {
		z := Znode{Stat: client.Stat{Cversion: test.cversion, NumChildren: test.children}}
		assert.Equal(t, test.want, z.Counter(), test.name)
	}
}

func TestOwnersThatAreNoSessions(t *testing.T) {
	assert.Equal(t, client.ModeEphemeral, modeOf(&client.Stat{EphemeralOwner: -7}), "a session of a server with a high number")
	assert.Equal(t, client.ModeContainer, modeOf(&client.Stat{EphemeralOwner: keeperContainer}))
	assert.Equal(t, client.ModePersistent, modeOf(&client.Stat{EphemeralOwner: -7, NumChildren: 1}))
}

func parseACL(t *testing.T, text string) []client.ACL {
	t.Helper()
	acl, err := client.ParseACL(text)
	require.NoError(t, err)
	return acl
}

func TestHiddenDigestsDifferFromAStoredX(t *testing.T) {
	for text, hidden := range map[string]bool{
		"digest:a:x:cdrw,digest:b:x:a":     true,
		"digest:a:x:cdrw,world:anyone:r":   true,
		"digest:a:x:cdrw,world:anyone:ra":  false,
		"digest:a:x:cdrw,digest:b:hash=:a": false,
		"sasl:a:x:cdrwa":                   false,
	} {
		assert.Equal(t, hidden, defaultacl.HidesDigests(parseACL(t, text)), text)
	}
}

func TestSameACL(t *testing.T) {
	for _, test := range []struct {
		a, b string
		same bool
	}{
		{"digest:a:1=:r,ip:10.0.0.1:w", "ip:10.0.0.1:w,digest:a:1=:r", true},
		{"digest:a:1=:r", "digest:a:x:r", true},
		{"digest:a:1=:r", "digest:a:2=:r", false},
		{"digest:a:1=:r", "digest:b:x:r", false},
		{"digest:a:1=:r", "digest:a:1=:rw", false},
	} {
		assert.Equal(t, test.same, sameACL(parseACL(t, test.a), parseACL(t, test.b)), "%s and %s", test.a, test.b)
	}
}
