package diagnosis

import "strings"

// Reload says how a server's running settings differ from the files that it has read last. Anyone may read it, so it has only the
// keys of settings, and no value or other text of a file.
type Reload struct {
	// Mistake is set if the last reload found a mistake in a file, or could not read one. That would also prevent a start.
	Mistake bool `json:"mistake,omitempty"`
	// Stale are the keys with a user, password or rule that stays in force, although the files have changed it.
	Stale []string `json:"stale,omitempty"`
	// RestartPending are the keys whose new values need a restart.
	RestartPending []string `json:"restart_pending,omitempty"`
	// SettingAmongUsers is set if a setting stands below a header of users. Its name is a secret, because it may be a login.
	SettingAmongUsers bool `json:"setting_among_users,omitempty"`
}

// Failed reports whether the last reload has failed.
func (r *Reload) Failed() bool { return r.Mistake || len(r.Stale) > 0 }

// Observations returns what an operator must act on. r may be nil.
func (r *Reload) Observations() (all []Observation) {
	switch {
	case r == nil:
		return nil
	case r.Mistake:
		all = append(all, Observation{ReloadFailed, "a file has a mistake or cannot be read, which may also prevent a start"})
	case len(r.Stale) > 0:
		all = append(all, Observation{ReloadFailed, "until a restart, it keeps the old " + strings.Join(r.Stale, ", ")})
	}
	if len(r.RestartPending) > 0 {
		all = append(all, Observation{RestartPending, "the files have changed " + strings.Join(r.RestartPending, ", ")})
	}
	if r.SettingAmongUsers {
		all = append(all, Observation{Reported, "a setting stands among the users, where it has no effect; 'zabkeeper config check' names it"})
	}
	return all
}
