package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestListQuotaListsAllQuotas(t *testing.T) {
	at := embedded.Start(t)
	_, stdout, stderr := run("", "listquota", "--server", at, "-o", "json")
	require.JSONEq(t, "[]", stdout, stderr)
	run("create -p /teams/b abc\ncreate /teams/a\nsetquota -N 2 /teams/b\nsetquota -b 0 /teams/a\n", "cli", at)
	_, stdout, stderr = run("", "listquota", "--server", at)
	require.Equal(t, `ZNODES  SOFT  HARD  BYTES  SOFT  HARD  PATH
1       -     -     0      0     -     /teams/a
1       -     2     3      -     -     /teams/b
`, stdout, stderr)
	_, one, _ := run("", "listquota", "--server", at, "-o", "json", "/teams/b")
	_, all, _ := run("", "listquota", "--server", at, "-o", "json", "/")
	require.Contains(t, all, one[:len(one)-1])
}
