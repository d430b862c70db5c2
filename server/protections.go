package server

import (
	"fmt"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/internal/security/protection"
	"github.com/zabkeeper/zabkeeper/migration/replace"
)

// protectionsOf returns what settings say about required logins and access rules. The rules are nil if there are none.
func protectionsOf(c *config.Config, rules *access.Rules) (s protection.Settings) {
	if len(c.EnforceAuth) > 0 {
		s.Enforced |= protection.Logins
	} else if c.EnforceAuthSet {
		s.Waived |= protection.Logins
	}
	if rules.Enforced() {
		s.Enforced |= protection.Rules
	} else if c.AccessFileSet && c.AccessFile == "" || rules != nil { // rules that are all on trial are no accident either
		s.Waived |= protection.Rules
	}
	return s
}

func (in input) settingsSource() protection.Source {
	switch container := in.origin.Container; {
	case container != nil && in.flags.ZooCfg != container.Own:
		return container.Image
	case in.hasZooCfg():
		return protection.ZooCfg
	case in.flags.Settings == "":
		return protection.NoFile
	}
	return protection.TOML
}

// newProtectionGuard returns the guard of a server that has not changed its data directory yet.
func (p *process) newProtectionGuard(log zerolog.Logger) *protection.Guard {
	started := p.Config
	p.lastSettings.Store(started)
	owner, _ := directoriesOf(started).Owner() // the start reports the error
	_, isUsed := versionThatLastUsedDir(started.Data)
	return protection.NewGuard(protection.Options{
		Dir:      started.Data,
		New:      !isUsed,
		Succeeds: owner == replace.ZooKeeper,
		Source:   p.settingsSource(),
		Log:      log,
		Settings: func() protection.Settings {
			// A reload cannot require logins. But it can confirm that a protection is off, which changes nothing else.
			rules := p.policy.Load().Rules
			return protection.Settings{
				Enforced: protectionsOf(started, rules).Enforced,
				Waived:   protectionsOf(p.lastSettings.Load(), rules).Waived,
			}
		},
	})
}

// hasOmission reports whether the server already serves no clients because of its settings. Those are then no reason against a
// restart, which is the only way to correct a container's variables.
func (p *process) hasOmission() bool { return p.guard.Refusal() != "" }

// checkRequiredProtections returns an error if a server with these settings would serve no clients, because they omit one of the due
// protections.
func (p *Plan) checkRequiredProtections(due protection.Set, rules *access.Rules) error {
	omitted := protectionsOf(p.Config, rules).Omits(due)
	if omitted == 0 {
		return nil
	}
	return fmt.Errorf("after a start, the server would serve no clients, because %s", p.settingsSource().Explain(omitted))
}

// checkKeepsStoredProtections is checkRequiredProtections for the protections that the data directory records.
func (p *Plan) checkKeepsStoredProtections() error {
	if _, isUsed := versionThatLastUsedDir(p.Config.Data); !isUsed {
		return nil
	}
	due, err := protection.Stored(p.Config.Data)
	if err != nil {
		return err
	}
	rules, err := p.Config.AccessRules()
	if err != nil {
		return err
	}
	return p.checkRequiredProtections(due, rules)
}
