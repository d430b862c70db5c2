package coordinate

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/faults"
)

// slowServerError says that a server has not opened a session in time, because it delays its messages on purpose.
type slowServerError struct {
	server string
	delays faults.Faults
}

func (e *slowServerError) Error() string {
	return fmt.Sprintf("%s delays every write (%s)", e.server, e.delays)
}

// RetryTimeout tells package room how long the next attempt may take.
func (e *slowServerError) RetryTimeout() time.Duration { return e.delays.SafeSessionTimeout() }

// findSlowServer returns the first server that reports injected delays, or nil.
func findSlowServer(ctx context.Context, c *cluster.Cluster) *slowServerError {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for _, server := range c.Addresses() {
		answer, err := c.Asker().Word(ctx, server, "self")
		var self diagnosis.Self
		if err != nil || json.Unmarshal([]byte(answer), &self) != nil {
			continue
		}
		for _, o := range self.Observations {
			if o.Code != diagnosis.FaultsInjected {
				continue
			}
			if delays, err := faults.Parse(o.Evidence); err == nil && !delays.Drop {
				return &slowServerError{server, delays}
			}
		}
	}
	return nil
}
