package diagnosis

import (
	"fmt"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// QuotaWindow is how long a server reports a quota after it has refused a write.
const QuotaWindow = 5 * time.Minute

// RefusingQuotas returns how many quotas have lately refused writes of the server's clients.
func (s *Server) RefusingQuotas() int {
	if s.Self == nil || s.Foreign {
		return 0
	}
	return s.Self.RefusingQuotas
}

func quotaFindings(s *Server) []Finding {
	count := s.RefusingQuotas()
	if count <= 0 {
		return nil
	}
	evidence := fmt.Sprintf("%s refused writes in the last %d minutes", wording.Plural(count, "quota"), QuotaWindow/time.Minute)
	if len(s.QuotaPaths) > 0 {
		evidence += ": " + strings.Join(s.QuotaPaths, ", ")
		if more := count - len(s.QuotaPaths); more > 0 {
			evidence += fmt.Sprintf(" and %d more", more)
		}
	}
	return []Finding{Find(QuotaExceeded, evidence)}
}
