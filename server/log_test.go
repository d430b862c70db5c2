package server

import (
	"bytes"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
)

func TestColoursAndShortTimesAreForTerminals(t *testing.T) {
	t.Setenv("NO_COLOR", "")
	t.Setenv("TERM", "xterm")
	for terminal, want := range map[bool]string{
		true:  `^\x1b\[90m\d\d:\d\d:\d\d\x1b`,
		false: `^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}(Z|[-+]\d\d:\d\d) ERR failed id=1\n$`,
	} {
		var out bytes.Buffer
		log, err := NewLogger(&config.Log{Level: zerolog.GlobalLevel().String(), Format: "console"}, terminal, &out)
		require.NoError(t, err)
		log.Error().Int("id", 1).Msg("failed")
		require.Regexp(t, want, out.String())
	}
}
