package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// As in ZooKeeper, only commas separate the words, and a comment cannot follow a value.
func TestWhitelistIsSplitAtCommas(t *testing.T) {
	c, warnings, err := parseZooCfgWith("4lw.commands.whitelist=ruok , mntr,,stat conf, * # all\n")
	require.NoError(t, err)
	require.Subset(t, c.FourLetterWords, []string{"ruok", "mntr"})
	require.Subset(t, []string{"ruok", "mntr", "srvr"}, c.FourLetterWords)
	require.Contains(t, Problems(warnings).Error(), `"stat conf" is not a four-letter word`)
}
