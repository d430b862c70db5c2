package certificates

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAuthoritiesHaveDifferentNames(t *testing.T) {
	first, _, err := makeAuthority(t.TempDir())
	require.NoError(t, err)
	second, _, err := makeAuthority(t.TempDir())
	require.NoError(t, err)
	require.NotEqual(t, first.Subject.String(), second.Subject.String())
}
