package zab

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A server can log two changes of the members before it hears that the first is committed. If it became the leader
// then, and counted the votes of the configuration before both, it would wait for servers that have left long ago.
func TestTheLastTwoConfigurationsAreInForce(t *testing.T) {
	var configs []configAt
	for counter := range uint32(4) {
		configs = append(configs, configAt{at: zxid.New(1, 0) + zxid.Zxid(counter), c: &Configuration{}})
	}
	var members membership
	members.learn(configs[0])
	require.Equal(t, configs[:1], members.inForce())
	for i := 1; i < len(configs); i++ {
		members.appended(configs[i])
		require.Equal(t, configs[i-1:i+1], members.inForce())
	}
}
