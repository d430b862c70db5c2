package node

import (
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/tree"
)

// clientAccessLimits returns the settings that decide whether this server's clients can use a tree. An import checks its
// tree against them.
func (o *Options) clientAccessLimits() diagnosis.Limits {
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

// publicSettings returns the rules and limits that 'zabkeeper status' compares between servers. No reload changes them.
func (o *Options) publicSettings() map[string]string {
	if o.InForce == nil {
		return nil
	}
	return inforce.Public(o.InForce())
}
