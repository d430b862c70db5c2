package server

import (
	"strings"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/server/internal/nodeoptions"
)

// StartSummary summarizes the state in which a server starts. The server cannot detect a wrong directory or a lost
// option itself, so an operator compares this summary with what they expect. The texts are for people, and may change.
type StartSummary struct {
	Directory string `json:"directory"` // absolute
	Data      string `json:"data"`      // whose data the directory holds
	Login     string `json:"login"`     // whether clients must log in
}

// SummarizeStart returns what the server would begin with if it started now.
func (p *Plan) SummarizeStart() StartSummary {
	return StartSummary{
		Directory: p.Config.Data,
		Data:      p.describeData(),
		Login:     p.describeLogin(),
	}
}

// describeData says whose data the directory holds. Keep the words "the server starts empty": packaging/check-service
// looks for them to stop a migration.
func (p *Plan) describeData() string {
	owner, err := directoriesOf(p.Config).Owner()
	switch {
	case err != nil: // starting the server, or 'config check', reports the error
		return "unknown"
	case p.refuseFencedZooKeeperFiles() != nil:
		return "only ZooKeeper's outdated files, which the server does not use"
	case p.whyNoBootstrap() != nil && len(p.Table.Rows) == 1:
		return "no data, so the server does not start"
	case owner == replace.ZooKeeper:
		return "ZooKeeper's data"
	case owner == replace.Zabkeeper:
		return "zabkeeper's data"
	case p.Table == nil || len(p.Table.Rows) > 1:
		return "no data, so the server starts empty, and copies what its cluster has"
	}
	return "no data, so the server starts empty"
}

func (p *Plan) describeLogin() string {
	rules := nodeoptions.ClientRules(p.Config)
	sasl := &p.Config.SASL
	switch {
	case len(rules.Logins) > 0:
		return "required, with " + strings.Join(rules.Logins, " or ")
	case rules.Certificate && p.Config.TLS.Required:
		return "required, with a certificate"
	case rules.Certificate:
		return "required from other machines, with a certificate"
	case sasl.Keytab != "" || len(sasl.Passwords()) > 0:
		return "not required, but possible with sasl"
	}
	return "not required"
}

// logStartSummary logs the StartSummary of a server with a zoo.cfg, because its operator may expect it to continue
// with a ZooKeeper's data.
func (p *Plan) logStartSummary(log zerolog.Logger) {
	if !p.hasZooCfg() {
		return
	}
	start := p.SummarizeStart()
	log.Info().Str("directory", start.Directory).Str("login", start.Login).
		Msg("found in the data directory: " + start.Data)
}
