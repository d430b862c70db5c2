package node

import (
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/tree"
)

// reportedLimits returns the settings that decide whether this server's clients can use a tree. An import checks its
// tree against them.
func (o *Options) reportedLimits() diagnosis.Limits {
	limits := diagnosis.Limits{FrameBytesMax: o.FrameBytesMax, ReadBytesMax: o.ReadBytesMax}
	if o.Settings&tree.SettingSkipACL != 0 {
		return limits
	}
	if o.Auth.NoDigest {
		limits.DisabledSchemes = append(limits.DisabledSchemes, "digest")
	}
	if !o.Auth.SASL {
		limits.DisabledSchemes = append(limits.DisabledSchemes, "sasl")
	}
	if !o.Auth.X509 {
		limits.DisabledSchemes = append(limits.DisabledSchemes, "x509")
	}
	return limits
}

// comparableSettings returns the rules and limits that 'zabkeeper status' compares between servers. No reload changes them.
func (o *Options) comparableSettings() map[string]string {
	if o.InForce == nil {
		return nil
	}
	return inforce.Public(o.InForce())
}
