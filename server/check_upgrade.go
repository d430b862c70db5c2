package server

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/loopback"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// This file says what an upgrade to this release would change for a server. It only reads today's settings. A release adds the checks for
// its upgrade steps here, and the next one removes them.

// lastMinor is the minor version of the last release, the only one whose servers may run beside ours.
const lastMinor = 18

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
	warnings = p.jobsThatNeedAStep(version)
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

// jobsThatNeedAStep names the settings with which 'backup create' of an earlier release may have joined as a follower. After the
// upgrade, such a job would go on running, and archive nothing.
func (p *Plan) jobsThatNeedAStep(version string) (all config.Problems) {
	warn := func(setting, job, fix string) {
		all = append(all, config.Problem{Value: setting, Fix: fix,
			What: fmt.Sprintf("after the upgrade, a backup job of zabkeeper %s archives nothing if it %s", version, job)})
	}
	servers, clients := &p.Config.ServerTLS, &p.Config.TLS
	hasTLS := clients.Enabled() && (clients.Required || clients.Unified || clients.RequiredRemotely)
	giveLogin := "first give such a job a login in backup_users"
	if servers.Enabled && !hasTLS { // the old job must still join, and with such a login it may not invite itself
		giveLogin = "give the new job a login in backup_users, and leave the old one as it is"
	}
	if p.Config.JoinWithoutToken {
		warn("join_without_token", "has no login", giveLogin)
	}
	isRemote := func(network string) bool {
		address, _, _ := strings.Cut(network, "/")
		return !loopback.Is(address)
	}
	if p.peersNeedKeys() && slices.ContainsFunc(p.Config.Operators, isRemote) {
		warn("operators", "runs on another machine, and has no login", giveLogin)
	}
	switch {
	case !servers.Enabled:
	case !hasTLS:
		warn("server_tls", "uses a client port without TLS", "upgrade one server that does not lead, start the new job with its address, "+
			"and stop the old job after the new one's first backup; then upgrade the others, the leader last")
	case servers.SecretFile != "" || servers.Trusted != clients.Trusted:
		warn("server_tls", "has only the keys between the servers", "first replace such a job's --tls by --config with a server's settings")
	}
	return all
}
