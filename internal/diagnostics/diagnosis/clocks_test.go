package diagnosis

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestServersWithOtherClocksAreNamed(t *testing.T) {
	asked := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	findings := func(took time.Duration, ahead ...time.Duration) (texts []string) {
		servers := []Server{{ID: 9, Clock: CompareClock(&Self{}, asked, asked)}} // of an earlier version
		for i, by := range ahead {
			clock := CompareClock(&Self{TimeMs: asked.Add(by).UnixMilli()}, asked, asked.Add(took))
			servers = append(servers, Server{ID: uint32(i + 1), Clock: clock})
		}
		for _, f := range Diagnose(servers).Findings {
			if f.Code == ClockDiffers {
				texts = append(texts, fmt.Sprintf("%d: %s", f.Server, f.Evidence))
			}
		}
		return texts
	}
	const hours = 3 * time.Hour
	require.Empty(t, findings(0))
	require.Empty(t, findings(0, 0, 20*time.Second, time.Second))
	require.Empty(t, findings(0, hours, hours, hours), "only the asker's clock differs")
	require.Empty(t, findings(time.Minute, 0, 0, time.Minute), "the answers were slow")
	require.Equal(t, []string{"1: its clock is about 3h0m0s ahead of that of server 2"}, findings(0, hours, 0, 0))
	require.Equal(t, []string{"1: its clock is about 3h0m0s ahead of that of server 2"}, findings(0, hours, 0))
	require.Equal(t, []string{"3: its clock is about 3h0m0s behind that of server 1"}, findings(0, hours, hours, 0))
}
