package config

import "fmt"

// ChangesFromZooKeeper returns a sentence for each thing that an operator will notice when this server replaces a ZooKeeper, although
// no line of the zoo.cfg is wrong. They are no warnings, because they would be repeated at every start.
func (c *Config) ChangesFromZooKeeper() []string { return c.changes }

func (z *zooCfg) noteChanges() {
	c := z.config
	if z.values["admin.enableServer"].key == nil && z.values["admin.serverPort"].key == nil { // finishAdmin warns about the port
		c.changes = append(c.changes, "The admin server on port 8080 closes. If monitoring or probes use it, add admin.enableServer=true.")
	}
	if hours, _ := z.values["autopurge.purgeInterval"].parsed.(int64); hours <= 0 {
		c.changes = append(c.changes, fmt.Sprintf("Only the newest %d snapshots and their logs are kept, even without autopurge.purgeInterval.", c.SnapshotsKept))
	}
	if c.AuditLog != "" {
		c.changes = append(c.changes, "The audit log moves to "+c.AuditLog+".")
	}
	c.changes = append(c.changes, "The log has other lines, and ignores the settings of log4j and logback. There is no JMX.")
}
