package config

import (
	"fmt"
	"slices"
)

// ChangesFromZooKeeper returns a sentence for each thing that an operator will notice when this server replaces a
// ZooKeeper, although no line of the zoo.cfg is wrong. They are not returned as warnings, because warnings are repeated
// at every start.
func (c *Config) ChangesFromZooKeeper() (changes []string) {
	if c.adminUnmentioned && c.Admin.Address == "" {
		changes = append(changes, "The admin server on port 8080 closes. If monitoring or probes use it, add admin.enableServer=true. "+
			"ZooKeeper 3.4 has none, and in 3.10 it is off already.")
	}
	if slices.Equal(c.FourLetterWords, []string{"srvr"}) {
		changes = append(changes, "Unlike ZooKeeper 3.4, this server answers ruok, mntr and stat only if they are in the whitelist. "+
			"If monitoring or probes use them, add 4lw.commands.whitelist=ruok,mntr,stat.")
	}
	if c.PurgeInterval <= 0 {
		changes = append(changes, fmt.Sprintf("Only the newest %d snapshots and their logs are kept, even without autopurge.purgeInterval.", c.SnapshotsKept))
	}
	if c.AuditLog != "" {
		changes = append(changes, "The audit log moves to "+c.AuditLog+".")
	}
	return append(changes, "The log has other lines, and ignores the settings of log4j and logback. There is no JMX.")
}
