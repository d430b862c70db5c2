package operate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
)

func TestOnlyWhatIsWrittenForAllServersDiffers(t *testing.T) {
	server := func(id, tree, watches string) []inforce.Setting {
		return []inforce.Setting{
			{Key: "id", Value: id},
			{Key: "max_session_timeout", Value: `"0s"`, Automatic: `"40s"`},
			{Key: "tree_bytes_max", Value: "0", Automatic: tree},
			{Key: "watches_bytes_max", Value: watches, Automatic: map[string]string{"0": "5"}[watches]},
		}
	}
	rows := inforce.Compare(map[uint32][]inforce.Setting{1: server("1", "100", "0"), 2: server("2", "200", "5")})
	inforce.ExcuseOwnKeys(rows)
	require.Equal(t, `id = 1  # server 1
id = 2  # server 2
max_session_timeout = "40s"  # automatic
tree_bytes_max = 100  # automatic: server 1
tree_bytes_max = 200  # automatic: server 2

watches_bytes_max = 5  # automatic, differs: server 1
watches_bytes_max = 5  # differs: server 2
`, describeSettings(rows))
}
