package engine

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestMixesAddresses(t *testing.T) {
	at := func(hosts ...string) (members []zab.Member) {
		for i, host := range hosts {
			members = append(members, zab.Member{ID: zxid.ServerID(i + 1), Address: host + ":2888:3888:participant"})
		}
		return members
	}
	assert.True(t, mixesOldAndNewAddresses(at("a", "b"), at("a", "b", "x")), "a server is added")
	assert.True(t, mixesOldAndNewAddresses(at("a", "b"), at("a", "x")), "a server is replaced")
	assert.False(t, mixesOldAndNewAddresses(at("a", "b"), at("a")), "a server is removed")
	assert.False(t, mixesOldAndNewAddresses(at("a", "b"), at("x", "y", "z")), "all pods are renamed")
	assert.False(t, mixesOldAndNewAddresses(at("0.0.0.0"), at("0.0.0.0", "x")), "a single container gets a second one")
}
