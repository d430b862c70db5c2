package launcher

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
)

func TestInstalledReleaseNeedsNoBuild(t *testing.T) {
	t.Parallel()
	installed := "ZABKEEPER=" + remedy.Quote(releases.Program(t, "0.10.0"))
	u := newUser(t)
	u.do("test_scripts/kill.sh && rm bin")
	require.Contains(t, u.do(installed+" test_scripts/run3.sh"), "0.10.0")
	require.Contains(t, u.do("cat run/env"), u.five[2].address())
	require.Contains(t, u.do(installed+" test_scripts/kill.sh leader"), "KILL")
	u.refuse(installed+" test_scripts/run3.sh --id 1", "the build has failed") // 0.10.0 would ignore the number
}
