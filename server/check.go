package server

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/settings/staging"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
	"github.com/zabkeeper/zabkeeper/server/internal/join"
)

// CheckOptions say how far Check goes, and what it knows besides the flags.
type CheckOptions struct {
	Launch   config.Launch   // with which a script would start the server
	Staged   *staging.Folder // the files that are about to be installed; may be nil
	TextOnly bool            // the server runs on another machine

	// With ClientsKnowAll, the operator confirms that every client knows all servers, so that a client that this server
	// refuses can connect to another server.
	ClientsKnowAll bool
	// ZooKeeperCharset is the character set of the running ZooKeeper that this server replaces; "" for UTF-8.
	ZooKeeperCharset string
}

// Check validates the files that the flags name. Unless TextOnly is set, it also finds out whether a server could start
// on this machine, and describes the data of a ZooKeeper that the server can replace. A node table can be checked
// without --id.
func Check(ctx context.Context, f Flags, o CheckOptions) (t *config.Table, data string, warnings []config.Problem, err error) {
	textOnly := o.TextOnly
	f.Nodes, f.TLS = o.Staged.Path(f.Nodes), o.Staged.Path(f.TLS)
	origin := Origin{Launch: o.Launch}
	origin.Launch.Staged, origin.Launch.TextOnly = o.Staged, textOnly
	if f.Nodes != "" && f.ID == 0 && f.Settings == "" && f.Data == "" {
		t, err := config.LoadTable(f.Nodes)
		if err != nil {
			return nil, "", nil, err
		}
		if namesZero := f.IDSet && t.HasZero(); !namesZero {
			return t, "", t.Warnings, nil
		}
	}
	if f.Nodes != "" && f.Settings != "" { // Resolve would report only the first file with mistakes
		_, settingsErr := config.LoadStaged(f.Settings, o.Staged, func(c *config.Config) { c.TextOnly = textOnly })
		_, tableErr := config.LoadTable(f.Nodes)
		if settingsErr != nil && tableErr != nil {
			return nil, "", nil, append(ProblemsIn(settingsErr), ProblemsIn(tableErr)...)
		}
	}
	p, err := origin.Resolve(f)
	if err != nil {
		return p.Table, "", p.Warnings, err
	}
	if !textOnly {
		err = p.refuseZooKeeperData()
	}
	if err == nil {
		err = p.checkAccessRules()
	}
	if err == nil {
		err = checkAuthToLocal(&p.Config.SASL)
	}
	if err == nil && p.Table == nil { // the server has yet to join; the cluster will decide its number and addresses
		mistakes, more := p.checkSettingsAndTLSBeforeJoin(ctx, textOnly)
		if len(mistakes) > 0 {
			return nil, "", append(p.Warnings, more...), mistakes
		}
		return config.Standalone(1), "", append(p.Warnings, more...), nil
	}
	c, t, warnings := p.Config, p.Table, p.Warnings
	if t == nil || textOnly {
		return t, "", warnings, err
	}
	p.preferDataDirWithData()
	if err != nil {
		warnings, err = p.addUpgradeProblems(warnings, err)
		return t, "", warnings, err
	}
	warnings = append(warnings, p.rejoinWarning()...)
	if skipped := p.skipUnusableServerLine(ctx); skipped != nil {
		warnings = append(warnings, *skipped)
	}
	survey, err := p.dryRunReplacement()
	mistakes, more := p.checkMachine(ctx, survey != nil || err != nil)
	if len(t.Rows) == 1 {
		mistakes = append(mistakes, ProblemsIn(p.whyNoBootstrap())...)
	} else {
		more = append(more, ProblemsIn(p.whyNoBootstrap())...)
	}
	mistakes = slices.Concat(mistakes, ProblemsIn(p.refuseEmptyStartInZooKeeperEnsemble(ctx)), ProblemsIn(p.checkNoNewerZooKeeperWrites()), ProblemsIn(p.checkKerberosMappingChosen()))
	if err != nil {
		mistakes = append(mistakes, config.Problem{Value: c.Data, What: "the server cannot take the place of ZooKeeper: " + err.Error()})
	}
	if err == nil && survey != nil {
		more = slices.Concat(more, p.zooKeeperMigrationWarnings(survey), charsetWarnings(survey, o.ZooKeeperCharset))
		// Call checkStartable only if no mistake has been found so far, because it could report the same mistake again.
		if len(mistakes) == 0 {
			mistakes = ProblemsIn(newProcess(p).checkStartable())
		}
	}
	if err == nil && survey != nil && len(t.Rows) > 1 && p.flags.OneByOne {
		moreMistakes, moreWarnings := p.checkProxying(ctx, survey, o.ClientsKnowAll)
		mistakes, more = append(mistakes, moreMistakes...), append(more, moreWarnings...)
	}
	if len(mistakes) > 0 { // they include any earlier error
		err = mistakes
	}
	warnings, err = p.addUpgradeProblems(append(warnings, more...), err)
	if err == nil && survey != nil {
		data = p.describeReplacement(survey)
	}
	return t, data, warnings, err
}

// checkSettingsAndTLSBeforeJoin checks a server that has no row in a node table yet. Its host is still unknown, so the check tries
// the certificates, but does not verify the names in them.
func (p *Plan) checkSettingsAndTLSBeforeJoin(ctx context.Context, textOnly bool) (mistakes, warnings config.Problems) {
	if p.Config.Data == "" {
		return config.Problems{{Value: "--join", What: "the check cannot tell which directory this server uses",
			Fix: "name it with --data; by default, it is ~/" + join.DirectoryPrefix + "NUMBER"}}, nil
	}
	if problems := p.Config.Validate(nil); problems != nil || textOnly {
		return problems, nil
	}
	p.Table = &config.Table{Rows: []config.Row{{ID: p.Config.ID, Host: net.IPv4zero.String(), ElectionPort: 1}}}
	files := &encryption.Keys{Config: p.Config, Log: zerolog.Nop(), Strict: true}
	if err := files.ConfigureNodeTLS(new(node.Options), p.Table); err != nil {
		return ProblemsIn(err), nil
	}
	return encryption.TryHandshakes(ctx, p.Config, p.Table, p.advertisedHost())
}

// ProblemsIn returns the mistakes that an error of Check reports.
func ProblemsIn(err error) config.Problems {
	problems, ok := errors.AsType[config.Problems](err)
	if !ok && err != nil {
		problems = config.Problems{{What: err.Error()}}
	}
	return problems
}
