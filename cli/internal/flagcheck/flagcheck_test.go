package flagcheck

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

// A form that lists what it reads must not run with a --dry-run that its command gets later.
func TestUnreadDryRunIsRefused(t *testing.T) {
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	flags.Bool("ephemeral", false, "")
	flags.Bool("dry-run", false, "")
	rules := []Rule{With("ephemeral").Reads("ephemeral")}
	check := func(words ...string) error { return ShellCommand("serve", rules, flags, words).Refusal(Reads) }

	require.ErrorContains(t, check("--ephemeral", "--dry-run"), "--dry-run is not available with --ephemeral")
	require.NoError(t, check("--ephemeral", "--dry-run=false"))
	require.NoError(t, check("--dry-run"))
}
