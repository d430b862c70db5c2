package diagnosis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl/realms"
)

func TestServerWithOtherLoginsIsNamed(t *testing.T) {
	named := func(modes ...realms.Mode) (numbers []uint32) {
		servers := []Server{{ID: 8}, {ID: 9, Self: &Self{}}} // one is down, and one runs an earlier release
		for i, mode := range modes {
			servers = append(servers, Server{ID: uint32(i + 1), Self: &Self{Realms: &mode}})
		}
		for _, f := range Diagnose(servers).Findings {
			if f.Code == LoginsDiffer {
				numbers = append(numbers, f.Server)
			}
		}
		return numbers
	}
	require.Empty(t, named(realms.Both, realms.Both))
	require.Equal(t, []uint32{1}, named(realms.Both, realms.Mapped, realms.Mapped))
}
