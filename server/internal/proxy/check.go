package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/migration/replace"
)

// CheckProxyImpact reports which clients would be affected while this server proxies its clients to a ZooKeeper that
// leads. A rejected client loses its session unless it knows other servers. The server cannot verify what clients know,
// so a rejection counts as a mistake unless the operator confirms, with clientsKnowAll, that every client knows all
// servers.
func (e Ensemble) CheckProxyImpact(ctx context.Context, survey *replace.Survey, clientsKnowAll bool) (mistakes, warnings config.Problems) {
	c := e.Config
	refusalFor := func(value, whom string) {
		problem := config.Problem{Value: value, What: "while a ZooKeeper leads, this server rejects " + whom,
			Fix: "replace the other ZooKeepers soon, because in the end the leader has all these clients"}
		if clientsKnowAll {
			warnings = append(warnings, problem)
			return
		}
		problem.Fix = "make sure that these clients know all servers, and confirm that with --clients-know-all-servers; " +
			"or stop all ZooKeepers at once, and check with --one-by-one=false"
		mistakes = append(mistakes, problem)
	}
	if limit := c.MaxClientConnections; limit > 0 {
		warnings = append(warnings, config.Problem{Value: fmt.Sprintf("maxClientCnxns=%d", limit),
			What: "while a ZooKeeper leads, the limit applies to all clients of this server together, and further ones must use another server",
			Fix:  "if it has more clients, raise the limit on the ZooKeepers first"})
	}
	if path := survey.Schemes["ip"]; path != "" {
		refusalFor(path, "clients to which an ACL with the scheme ip, such as this one, gives other rights than to the server's own address")
	}
	var plain, encrypted error
	for i := range e.Table.Rows {
		row := &e.Table.Rows[i]
		if row.ID == c.ID || row.Observer {
			continue
		}
		found := e.probeEligibility(ctx, row, false)
		if found.unreachable == nil {
			plain, encrypted = cmp.Or(plain, found.plain), cmp.Or(encrypted, found.encrypted)
		} else if checkReachable(ctx, row.ElectionAddress(), "", false) == nil {
			mistakes = append(mistakes, config.Problem{What: found.unreachable.Error(), Fix: addClientAddresses})
		} else {
			warnings = append(warnings, config.Problem{Value: row.ElectionAddress(), Fix: "start it, and check again before you stop this one",
				What: fmt.Sprintf("server %d does not answer, so it is unknown whether it could serve this server's clients", row.ID)})
		}
	}
	switch {
	case plain != nil && errors.Is(encrypted, plain):
		refusalFor("Kerberos", "all clients, because "+plain.Error())
		return mistakes, warnings
	case plain != nil:
		refusalFor(e.ClientAddress, "clients without TLS, because "+plain.Error())
	}
	if encrypted != nil {
		refusalFor("TLS", "clients with TLS, because "+encrypted.Error())
	} else if c.TLS.Enabled() {
		warnings = append(warnings, config.Problem{Value: "TLS", What: "while a ZooKeeper leads, it serves this server's clients with TLS, " +
			"and also answers four-letter words over TLS", Fix: "to see this server's own role, ask it without TLS, or read its log"})
	}
	return mistakes, warnings
}
