package sim

import (
	"crypto/sha1" //nolint:gosec // the scheme digest uses it
	"encoding/base64"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

const treeSettings = tree.SettingExtendedTypes | tree.SettingSASL | tree.SettingEnforceQuota

// tenants are the settings of a run for clients that log in. The zero value is a run without them.
type tenants struct {
	present bool
	dryRun  bool // the access rules are in dry-run mode (trial = true), so they refuse nothing
}

var (
	teams       = []string{"anna", "bert"} // SASL users, each with an area that a rule gives to it alone
	digestUsers = []string{"carl", "dora"}
)

func credentialsOf(user string) sasl.Credentials {
	return sasl.Credentials{User: user, Password: "secret of " + user}
}

func digestLoginOf(user string) []byte { return []byte(user + ":" + credentialsOf(user).Password) }

// aclOf returns the ACL that admits only this user.
func aclOf(user string) wire.ACLs {
	id := wire.ID{Scheme: "sasl", ID: user}
	if slices.Contains(digestUsers, user) {
		hash := sha1.Sum(digestLoginOf(user)) //nolint:gosec // see above
		id = wire.ID{Scheme: "digest", ID: user + ":" + base64.StdEncoding.EncodeToString(hash[:])}
	}
	return wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: id})
}

// chooseTenants gives tenants to a third of the random runs that could have them.
func (w *World) chooseTenants() {
	p, r := &w.params, w.randomStream(96)
	if !p.migrates && w.mode != Lasting && p.throttle.RefuseWait == 0 && r.IntN(3) == 0 {
		p.tenants = tenants{present: true, dryRun: r.IntN(4) == 0}
	}
}

func (w *World) startTenants() {
	for _, team := range teams {
		c := w.newConnectingClient(len(w.clients)+len(w.others), clientAddress)
		c.timeoutMs = patientTimeoutMs
		c.user = &tenant{c: c, team: team}
		w.others = append(w.others, c)
	}
}

func (t tenants) authOptions() auth.Options {
	if !t.present {
		return auth.Options{}
	}
	passwords := map[string]string{}
	var rules []access.Rule
	for _, team := range teams {
		passwords[team] = credentialsOf(team).Password
		owner := access.Member{Scheme: "sasl", ID: team}
		rules = append(rules, access.Rule{Path: areas + team, Write: []access.Member{owner}, Trial: t.dryRun})
	}
	everyone, _ := access.ParseMember("ip:" + clientAddress) // it is valid
	rules = append(rules, access.Rule{Path: "/zookeeper/quota", Write: []access.Member{everyone}})
	current := new(policy.Current)
	current.Store(&policy.Policy{Passwords: sasl.NewDigestMD5(passwords), Rules: access.New(rules)})
	return auth.Options{SASL: true, Policy: current}
}

func (t tenants) reaping() replica.ReaperOptions {
	if !t.present {
		return replica.ReaperOptions{}
	}
	return replica.ReaperOptions{Interval: 500, PerMinute: 6000}
}
