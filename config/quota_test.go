package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyZooKeepersSettingsLeaveQuotasUnenforced(t *testing.T) {
	require.True(t, Defaults().EnforceQuota)
	c, _, err := parseZooCfgWith("")
	require.NoError(t, err)
	require.False(t, c.EnforceQuota)
}
