package cluster

import (
	"fmt"
	"io"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

// outageReportAfter is how long a command is without a server before it says so, and outageReportEvery how often it repeats that.
const (
	outageReportAfter = 2 * time.Second
	outageReportEvery = 30 * time.Second
)

// ReportOutages returns a callback for client.Options.OnState, for commands that keep running during an outage. While
// the client cannot reconnect, the callback writes the reason to w.
func ReportOutages(w io.Writer) func(client.StateChange) {
	var connected, reported bool
	var nextReport time.Time
	return func(s client.StateChange) {
		switch {
		case s.State == client.StateConnected || s.State == client.StateConnectedReadOnly:
			if reported {
				_, _ = fmt.Fprintf(w, "zabkeeper: connected to %s\n", s.Server)
			}
			connected, reported = true, false
		case s.State != client.StateConnecting || s.Err == nil:
		case connected:
			connected, nextReport = false, time.Now().Add(outageReportAfter)
		case !nextReport.IsZero() && time.Now().After(nextReport):
			_, _ = fmt.Fprintf(w, "zabkeeper: not connected to any server (%s: %s); still trying\n", s.Server, Reason(s.Err))
			reported, nextReport = true, time.Now().Add(outageReportEvery)
		}
	}
}
