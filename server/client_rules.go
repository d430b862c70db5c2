package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/server/internal/nodeoptions"
)

// checkAsStrictAsCluster returns an error if a server that joins would serve clients that a server of the cluster refuses.
// That could happen because each server takes its rules for clients from its own settings.
func checkAsStrictAsCluster(c *config.Config, other *remote.Self) error {
	own, theirs := nodeoptions.ClientRules(c), other.Clients
	var missing []string
	theyRefuse := func(scheme string) bool { return !slices.Contains(theirs.Logins, scheme) }
	acceptsMore := len(own.Logins) == 0 || slices.ContainsFunc(own.Logins, theyRefuse)
	if len(theirs.Logins) > 0 && acceptsMore {
		missing = append(missing, fmt.Sprintf(`enforce_auth = ["%s"]`, strings.Join(theirs.Logins, `", "`)))
	}
	if theirs.TLS && !own.TLS {
		missing = append(missing, "tls.required = true")
	}
	if theirs.Certificate && !own.Certificate {
		missing = append(missing, `tls.clients = "need"`)
	}
	if theirs.Access != "" {
		rules, err := c.AccessRules()
		if err != nil {
			return err
		}
		if rules.Fingerprint() != theirs.Access {
			missing = append(missing, "access_file to a copy of that server's access rules")
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("this server would serve clients that %s refuses; name a file with --config that sets %s",
		other.Name(), strings.Join(missing, " and "))
}
