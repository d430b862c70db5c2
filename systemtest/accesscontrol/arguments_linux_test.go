package accesscontrol_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The job prints the arguments of all processes that have this login. Its pattern does not match itself.
func TestPasswordLeavesTheArguments(t *testing.T) {
	t.Parallel()
	at := processes.NewWith(t, 1, "sasl.users.erased = 'blue:horse'\n").Addresses()[0]
	const job = `cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' '\n' | grep 'sasl:[e]rased:'`
	for _, flag := range [][]string{{"--auth", "sasl:erased:blue:horse"}, {"--auth=sasl:erased:blue:horse"}} {
		out, err := processes.Run(append(append([]string{"lock", "--server", at}, flag...), "/lock", "--", "sh", "-c", job)...)
		require.NoError(t, err)
		require.Contains(t, out, "sasl:erased:xxxxxxxxxx")
		require.NotContains(t, out, "horse")
	}
}
