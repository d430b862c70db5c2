package audit

import (
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// fullDisk takes at most one byte of each write, and refuses the rest, until it has refused often enough.
type fullDisk struct {
	hasQuota bool // every other refusal is that of a quota
	content  []byte
	refusals int
}

func (d *fullDisk) Write(p []byte) (int, error) {
	if d.refusals == 0 {
		d.content = append(d.content, p...)
		return len(p), nil
	}
	d.refusals--
	taken := min(1, len(p)-1)
	d.content = append(d.content, p[:taken]...)
	if d.refusals%2 == 0 && d.hasQuota {
		return taken, syscall.EDQUOT
	}
	return taken, syscall.ENOSPC
}

func TestAShortLackOfSpaceLosesNoEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fullDisk{hasQuota: true}
		w := retryingWriter{disk, &spaceWait{}}
		for range 2 {
			disk.refusals = spaceRetries
			_, err := w.Write([]byte("an entry\n"))
			require.NoError(t, err)
		}
		require.Equal(t, "an entry\nan entry\n", string(disk.content))
	})
}

func TestADiskThatStaysFullDelaysOnlyOneWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fullDisk{refusals: spaceRetries + 10}
		w := retryingWriter{disk, &spaceWait{}}
		for _, left := range []int{9, 8} {
			_, err := w.Write([]byte("an entry\n"))
			require.ErrorIs(t, err, syscall.ENOSPC)
			require.Equal(t, left, disk.refusals)
		}
	})
}
