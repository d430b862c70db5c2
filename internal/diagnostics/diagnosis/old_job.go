package diagnosis

import (
	"fmt"
	"time"
)

// RefusedJobWindow is how long a server reports a refused job. Such a job pauses for up to five minutes between two attempts.
const RefusedJobWindow = 6 * time.Minute

func oldJobFindings(s *Server) []Finding {
	if s.Self == nil || s.Foreign || !s.Self.RefusesOldJob {
		return nil
	}
	return []Finding{Find(BackupRefused, fmt.Sprintf("a command tried to join as a follower in the last %d minutes", RefusedJobWindow/time.Minute))}
}
