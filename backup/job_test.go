package backup

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// stopDuringBackup stops a repeating backup while it works, and lets that work end with result.
func stopDuringBackup(t *testing.T, continuous bool, result error) (log string, err error) {
	var stderr strings.Builder
	m := maker{continuous: continuous,
		Report: func(text string) { stderr.WriteString(text) }}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err = m.repeat(ctx, time.Hour, func(context.Context) error {
		stop()
		return result
	})
	return stderr.String(), err
}

func TestSignalIsTheNormalEndOfARepeatingBackup(t *testing.T) {
	for _, continuous := range []bool{false, true} {
		for _, result := range []error{nil, context.Canceled} {
			log, err := stopDuringBackup(t, continuous, result)
			require.NoError(t, err)
			require.Empty(t, log)
		}
		log, err := stopDuringBackup(t, continuous, errors.New("no leader yet"))
		require.NoError(t, err)
		require.Contains(t, log, "stopped during a backup: no leader yet")
	}
}

func TestSignalDoesNotHideAFailedArchive(t *testing.T) {
	for _, result := range []error{
		errArchiveIncomplete,
		errors.Join(context.Canceled, errArchiveIncomplete),
		errors.Join(errArchiveIncomplete, syscall.ENOSPC),
		ErrRefused,
	} {
		_, err := stopDuringBackup(t, true, result)
		require.EqualError(t, err, result.Error())
	}
}
