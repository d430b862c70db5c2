package memberlist

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestSecurePortsAreShownAsWritten(t *testing.T) {
	const start = "server.1=h:1:2:participant"
	for _, test := range []struct{ written, stored, want string }{
		{";;2281", ";;h:2281", ";;0.0.0.0:2281"},
		{";;h:2281", ";;h:2281", ";;h:2281"},
		{";2181;2281", ";h:2181;h:2281", ";0.0.0.0:2181;0.0.0.0:2281"},
		{";h:2181;c:2281", ";h:2181;c:2281", ";h:2181;c:2281"},
		{";;h:2281", ";h:2281", ";;h:2281"},
		{";;h:2281", ";h:2281;h:2281", ";;h:2281"},
		{";h:2181;h:2281", ";h:2181", ";h:2181;h:2281"},
		{";;h:2281", ";h:2181;2282", ";h:2181;0.0.0.0:2282"},
		{"", ";h:2281", ""},
	} {
		lines, err := wire.ParseEnsemble(start + test.written)
		require.NoError(t, err)
		p := Policy{ZooKeeper: &Files{Lines: lines, Reconfig: true}}
		require.Equal(t, start+test.want, p.Show(start+test.stored, Client{}), "%+v", test)
	}
}

// Servers that know secure ports, and those that do not, must agree on whether a node table asks for a change.
func TestSecurePortsMakeNoOtherRow(t *testing.T) {
	require.True(t, SameAddresses("h:1:2;2181;2281", "h:1:2;h:2181"))
	require.True(t, SameAddresses("h:1:2;;2281", "h:1:2;h:2281"))
	require.False(t, SameAddresses("h:1:2;;2281", "h:1:2;2181;2281"))
}
