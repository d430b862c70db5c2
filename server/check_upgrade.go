package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/loopback"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// This file says what an upgrade to this release would change for a server. It only reads today's settings. Rewrite its list for
// each release, together with the changelog's upgrade steps.

// lastMinor is the minor version of the last release, the only one whose servers may run beside ours.
const lastMinor = 16

// quotaTimeout limits the question to the running server.
const quotaTimeout = 3 * time.Second

// earlierRelease returns the version that has used a data directory last, and reports whether it is an earlier one.
func earlierRelease(dir string) (version string, minor int, isEarlier bool) {
	version, _ = lastVersion(dir)
	_, err := fmt.Sscanf(version, "0.%d.", &minor)
	return version, minor, err == nil && minor <= lastMinor
}

// awaitsUpgrade reports whether this machine has a server of an earlier release that needs no flag besides --nodes. A check
// of the table is then one of that server.
func awaitsUpgrade(t *config.Table) bool {
	number := t.NumberOf(resolver.ThisHost())
	if number == 0 {
		return false
	}
	dir, _ := defaultDirectory(withTable, number) // only a home directory can be missing
	_, _, isEarlier := earlierRelease(dir)
	return isEarlier
}

// TableAwaitsUpgrade reports whether Check takes the node table in this file for that of a server of an earlier release
// on this machine, even without a server's number. It reads no pipe, because that would leave nothing for Check.
func TableAwaitsUpgrade(file string) bool {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return false
	}
	t, err := config.LoadTable(file)
	return err == nil && awaitsUpgrade(t)
}

// withUpgrade adds the findings of checkUpgrade to those of a check, and lists each only once.
func (p *Plan) withUpgrade(ctx context.Context, warnings config.Problems, err error) (config.Problems, error) {
	refusals, changes := p.checkUpgrade(ctx)
	changes = append(changes, p.keysThatTakeEffect()...)
	warnings = slices.DeleteFunc(warnings, func(w config.Problem) bool { return slices.Contains(refusals, w) || slices.Contains(changes, w) })
	if len(refusals) > 0 {
		err = slices.Concat(ProblemsIn(err), refusals)
	}
	return append(warnings, changes...), err
}

// keysThatTakeEffect names the keys for TLS that the release which has used the data directory last has ignored.
func (p *Plan) keysThatTakeEffect() (all config.Problems) {
	const lastMinorWithoutRoles = 17
	version, minor, _ := earlierRelease(p.Config.Data)
	if minor == 0 || minor > lastMinorWithoutRoles {
		return nil
	}
	for _, key := range p.Config.RoleKeys {
		key.What = fmt.Sprintf("zabkeeper %s ignores this key; after the upgrade, %s", version, key.What)
		all = append(all, key)
	}
	return all
}

// checkUpgrade names the settings whose meaning changes if an earlier release has used the data directory last. While that
// release still runs, they are mistakes, so that no tool restarts the server. Otherwise they are warnings, because a check
// before a start must not keep the server down.
func (p *Plan) checkUpgrade(ctx context.Context) (mistakes, warnings config.Problems) {
	c := p.Config
	version, minor, isEarlier := earlierRelease(c.Data)
	if !isEarlier {
		return nil, nil
	}
	runs := (vfs.OS{}).IsLocked(filepath.Join(c.Data, "lock"))
	refusals := slices.Concat(p.newRefusals(), placeholderWarnings(c), c.IgnoredWords)
	if !p.hasZooCfg() && !c.EnforceQuotaSet {
		quota := config.Problem{Value: "enforce_quota", What: "the default becomes true, which refuses writes above a hard quota",
			Fix: "write enforce_quota = true to accept that, or enforce_quota = false"}
		if runs && p.lacksQuotas(ctx) {
			warnings = append(warnings, quota)
		} else {
			refusals = append(refusals, quota)
		}
	}
	if !p.servesPage() && (c.Admin.Address != "" || c.AdminTLS.Address != "") {
		warnings = append(warnings, config.Problem{Value: "admin.serverPort", What: "after the upgrade, this port has only the admin commands",
			Fix: "to keep the web page, add --admin HOST:PORT, or set ZABKEEPER_ADMIN for zkServer.sh and containers"})
	}
	if c.AccessFile != "" {
		warnings = append(warnings, config.Problem{Value: c.AccessFile,
			What: "after the upgrade, 'create -p' needs permission for each missing parent too",
			Fix:  "create the parents that teams share as an administrator"})
	}
	if minor < lastMinor && len(p.Table.Rows) > 1 {
		refusals = append(refusals, config.Problem{What: fmt.Sprintf("servers of %s and of this version cannot run in one cluster", version),
			Fix: fmt.Sprintf("upgrade to 0.%d.0 first, or stop all servers before you start a new one", lastMinor)})
	}
	if !runs || len(refusals) == 0 {
		return nil, append(refusals, warnings...)
	}
	stillRuns := config.Problem{Value: c.Data, What: "zabkeeper " + version + " still runs here", Fix: "do not restart it until you have settled the following"}
	return append(config.Problems{stillRuns}, refusals...), warnings
}

// newRefusals names the settings with which this release refuses clients or backups that the last one accepted.
func (p *Plan) newRefusals() (all config.Problems) {
	c := p.Config
	add := func(setting, what, fix string) {
		all = append(all, config.Problem{Value: setting, What: what, Fix: fix})
	}
	if t := &c.TLS; t.RequiredRemotely && !t.Required && !t.UnifiedSet {
		key, is := "tls.unified", " = "
		if p.hasZooCfg() {
			key, is = "client.portUnification", "="
		}
		what := "with a directory of certificates, clients on other machines must use TLS after the upgrade"
		if t.Clients == "need" && t.Address == "" { // with an address for TLS, the setting applies already
			what += ", and show a certificate"
		}
		add(key, what, fmt.Sprintf("write %s%sfalse to accept that, or %[1]s%[2]strue until they all do", key, is))
	}
	if !p.hasZooCfg() {
		return all
	}
	if !c.JoinWithoutTokenSet && p.wasOpenByDefault() {
		add("joinWithoutToken", "the default becomes false, so unlisted servers, and backups of other machines or users, need admin rights",
			"write joinWithoutToken=false to accept that, or joinWithoutToken=true until they have them")
	}
	if !isMissing(filepath.Join(c.Data, "earlier-reading")) {
		add(p.flags.ZooCfg, "this server reads Java's options as an earlier version did, and after the upgrade as ZooKeeper does",
			"do what the running program's 'config check' says, and restart that program first")
	}
	// These have no second value that could express consent.
	const removeIt = "remove it, or restart the server by hand if no client depends on that"
	if c.PreferIPv4 {
		add("-Djava.net.preferIPv4Stack", "after the upgrade, this option refuses clients that connect over IPv6", removeIt)
	}
	if c.TLS.Enabled() && c.TLS.CheckHosts {
		add("ssl.clientHostnameVerification", "after the upgrade, this refuses certificates that do not name their client's host", removeIt)
	}
	if c.JavaLimitsTLS && (c.TLS.Enabled() || c.HTTPTLS.Address != "" || c.AdminTLS.Address != "") {
		add("-Djava.security.properties", "after the upgrade, the versions and ciphers of TLS that this file disables are refused", removeIt)
	}
	return all
}

// wasOpenByDefault reports whether the last release let anyone follow the server of this zoo.cfg. It did not with access
// rules, or if the server was standalone, and other machines could reach it.
func (p *Plan) wasOpenByDefault() bool {
	c, first := p.Config, p.Table.Rows[0]
	isReachable := c.ListenOnAll || !loopback.Is(first.Host)
	return c.AccessFile == "" && first.ServerPort != 0 && (!p.staysAlone() || !isReachable)
}

// lacksQuotas reports whether the running server says that its tree has no quota. A server that requires a login says nothing.
func (p *Plan) lacksQuotas(ctx context.Context) bool {
	address, dialer, err := p.ProbeTarget()
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, quotaTimeout)
	defer cancel()
	session, err := client.Dial(ctx, client.Options{Servers: []string{address}, Dialer: dialer, OnState: func(client.StateChange) {}})
	if err != nil {
		return false
	}
	defer func() { _ = session.Close(ctx) }() // otherwise the session expires
	quotas, err := session.Children(ctx, "/zookeeper/quota")
	return err == nil && len(quotas) == 0
}
