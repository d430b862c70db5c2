package server

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/internal/settings/reload"
)

// publishAppliedSettings publishes the settings that a reload can change, for settingsInForce.
func (r *reloader) publishAppliedSettings() {
	c := *r.logins
	c.Log.Level = r.logLevel
	applied := slices.DeleteFunc(config.Describe(&c), func(s inforce.Setting) bool { return !slices.Contains(reload.Keys, s.Key) })
	r.applied.Store(&applied)
}

// settingsInForce returns the settings of the start, with the changes that reloads have applied since.
func (r *reloader) settingsInForce(started []inforce.Setting) []inforce.Setting {
	all := slices.DeleteFunc(slices.Clone(started), func(s inforce.Setting) bool { return slices.Contains(reload.Keys, s.Key) })
	all = append(all, *r.applied.Load()...)
	if p := r.plan.policy.Load(); p != nil && p.Rules != nil {
		all = append(all, inforce.Setting{Key: "access_file.rules", Value: "(fingerprint " + p.Rules.Fingerprint() + ")", Hidden: p.Rules.Text()})
	}
	return all
}
