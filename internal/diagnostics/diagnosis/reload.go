package diagnosis

import "strings"

// Reload says how a server's running settings differ from the files that it read last. Any client may read it, so it
// contains only the keys of settings, and never a value or other text from a file.
type Reload struct {
	// Mistake is set if the last reload found a mistake in a file, or could not read a file. The same problem would
	// prevent a restart.
	Mistake bool `json:"mistake,omitempty"`
	// Stale lists the settings whose old users, passwords or rules are still in force, although the files have changed.
	Stale []string `json:"stale,omitempty"`
	// RestartPending are the keys whose new values need a restart.
	RestartPending []string `json:"restart_pending,omitempty"`
	// SettingAmongUsers is set if a setting was written in a section that lists users. The setting's name is not
	// reported, because it may really be a user's name.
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

// Files says whether a server could start with its files as they are at the moment.
type Files string

// The values of Files.
const (
	FilesUsable  Files = "usable"
	FilesMistake Files = "mistake"
	FilesUnread  Files = "unread" // reading them takes too long
)
