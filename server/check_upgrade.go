package server

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/wire"
)

// This file says what an upgrade to this release would change for a server. It only reads today's settings. Rewrite
// settingsChangedByUpgrade for each release, together with the changelog's upgrade steps.

// lastMinor is the minor version of the last release, the only one whose servers may run beside ours.
const lastMinor = 17

// lastUsedByOlderRelease returns the version that has used a data directory last, and reports whether it is an earlier one.
func lastUsedByOlderRelease(dir string) (version string, minor int, isEarlier bool) {
	version, _ = versionThatLastUsedDir(dir)
	_, err := fmt.Sscanf(version, "0.%d.", &minor)
	return version, minor, err == nil && minor <= lastMinor
}

// addUpgradeProblems adds the findings of checkUpgrade to those of a check.
func (p *Plan) addUpgradeProblems(warnings config.Problems, err error) (config.Problems, error) {
	refusals, changes := p.checkUpgrade()
	if len(refusals) > 0 {
		err = slices.Concat(ProblemsIn(err), refusals)
	}
	return append(warnings, changes...), err
}

// checkUpgrade says what changes if an earlier release has used the data directory last. What forbids a restart is a mistake only while
// that release still runs, so that no tool restarts the server. Otherwise it is a warning, because a check before a start must not keep
// the server down.
func (p *Plan) checkUpgrade() (mistakes, warnings config.Problems) {
	version, minor, isEarlier := lastUsedByOlderRelease(p.Config.Data)
	if !isEarlier {
		return nil, nil
	}
	warnings = p.settingsChangedByUpgrade(version)
	if minor == lastMinor || len(p.Table.Rows) < 2 {
		return nil, warnings
	}
	tooOld := config.Problem{What: fmt.Sprintf("servers of %s and of this version cannot run in one cluster", version),
		Fix: fmt.Sprintf("upgrade to 0.%d.0 first, or stop all servers before you start a new one", lastMinor)}
	if runs := (vfs.OS{}).IsLocked(filepath.Join(p.Config.Data, "lock")); !runs {
		return nil, append(warnings, tooOld)
	}
	stillRuns := config.Problem{Value: p.Config.Data, What: "zabkeeper " + version + " still runs here", Fix: "do not restart it until you have settled the following"}
	return config.Problems{stillRuns, tooOld}, warnings
}

// settingsChangedByUpgrade names the settings that are valid, but mean something else than in the last release.
func (p *Plan) settingsChangedByUpgrade(version string) (all config.Problems) {
	for _, key := range p.Config.RoleKeys {
		key.What = fmt.Sprintf("zabkeeper %s ignores this key; after the upgrade, %s", version, key.What)
		all = append(all, key)
	}
	if p.hasZooCfg() {
		return append(all, p.plainPortUpgradeWarnings(version)...)
	}
	c := p.Config
	if !c.AdvertiseSet && len(p.Table.Rows) > 1 {
		all = append(all, config.Problem{Value: "advertise_client_addresses", What: "off by default after the upgrade, so Curator learns of no new members",
			Fix: "if Curator must follow changes of the members, write advertise_client_addresses = true"})
	}
	waiver := func(line, protection string) config.Problem {
		return config.Problem{Value: line, What: "after the upgrade, this line lets the server serve clients even if its cluster has " + protection,
			Fix: "delete it if it is only a copy from sample.toml"}
	}
	if c.EnforceAuthSet && len(c.EnforceAuth) == 0 {
		all = append(all, waiver("enforce_auth = []", "required logins"))
	}
	if c.AccessFileSet && c.AccessFile == "" {
		all = append(all, waiver("access_file", "access rules"))
	}
	return all
}

// plainPortUpgradeWarnings names this server's line in the dynamic file if the server has TLS, and the line's only client port is
// a plain one. The last release has written a line for TLS only in that way.
func (p *Plan) plainPortUpgradeWarnings(version string) config.Problems {
	if !p.Config.TLS.Enabled() {
		return nil
	}
	lines := p.Config.DynamicText
	if p.Config.ServerZero {
		lines = string(wire.NumberServerZero([]byte(lines)))
	}
	for text := range strings.Lines(lines) {
		text = strings.TrimSpace(text)
		line, err := wire.ParseEnsembleServer(text)
		if err != nil || line.Number != p.Config.ID || line.ClientPort == 0 || line.SecurePort != 0 {
			continue
		}
		return config.Problems{{File: p.Config.DynamicFile, Value: text,
			What: fmt.Sprintf("this port accepts clients without TLS, and zabkeeper %s may have written it in place of a secure port", version),
			Fix:  "if it is meant for TLS, write ';;' before it, or remove it if secureClientPort names it"}}
	}
	return nil
}
