package cli

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestImportReadsAPipeThatIsNamedLikeAFile(t *testing.T) {
	pipeWith := func(text string) string {
		r, w, err := os.Pipe()
		require.NoError(t, err)
		t.Cleanup(func() { _ = r.Close() })
		_, err = w.WriteString(text)
		require.NoError(t, err)
		require.NoError(t, w.Close())
		return fmt.Sprint("/dev/fd/", r.Fd())
	}
	s := newSite(t, embedded.Start(t))
	lines := settingsOf("db1", "5432")
	s.refuses("a pipe may have been cut off", "", "--prune", pipeWith(lines), "/db")
	s.want(0, "", "import", "--prune", pipeWith(enclosed(lines)), "/db")
	require.Equal(t, "db1", s.data("/db/host"))
}
