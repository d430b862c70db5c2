package engine

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

func TestFlappingMemberCannotFloodTheLog(t *testing.T) {
	var out bytes.Buffer
	log := zerolog.New(&out)
	left := absence{code: diagnosis.ServerDown, message: memberLeft, why: "a reason"}
	member := new(memberStatusLogger).stateFor(1, 0)
	member.present = true
	now := time.Second
	for ; now < 10*time.Minute; now += time.Second {
		member.markAbsent(&log, left, now)
		member.markInSync(&log, now)
	}
	require.Equal(t, absenceBurst+9, strings.Count(out.String(), memberLeft))
	require.Equal(t, absenceBurst+9, strings.Count(out.String(), "in sync again"))
	require.Contains(t, out.String(), `"times":60`)

	// The last line becomes true even if the absence begins while the member may cause no lines.
	out.Reset()
	for end := now + 5*time.Minute; now < end; now += time.Second {
		member.markAbsent(&log, left, now)
	}
	require.Equal(t, 1, strings.Count(out.String(), "\n"))
	require.Contains(t, out.String(), memberLeft)
}
