// Package audit logs who changed what: one line for each operation of a client, on the server that the client
// is connected to, in ZooKeeper's format or as JSON.
//
// It never delays a write. Entries wait in memory for the disk; if too many wait, new ones are dropped and
// counted.
package audit

import (
	"encoding/json"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/clients"
)

// formatText returns an entry in ZooKeeper's format: time, level, and the non-empty fields separated by tabs. Values are
// escaped, so that they cannot forge another field or line, or control the reader's terminal.
func formatText(e *clients.Audited) string {
	level := "INFO"
	if e.Result == clients.Failure {
		level = "ERROR"
	}
	var b strings.Builder
	b.WriteString(e.Time.Format("2006-01-02 15:04:05,000 ") + level + " audit.Log4jAuditLogger:")
	separator := " "
	for _, f := range [...]struct{ name, value string }{
		{"session", e.Session}, {"user", e.User}, {"ip", e.IP}, {"operation", e.Operation},
		{"znode", e.Znode}, {"znode_type", e.ZnodeType}, {"acl", e.ACL}, {"result", e.Result},
		{"access_rule", e.AccessRule},
	} {
		if f.value != "" {
			b.WriteString(separator + f.name + "=" + wording.PrintableLine(f.value))
			separator = "\t"
		}
	}
	b.WriteByte('\n')
	return b.String()
}

func formatJSON(e *clients.Audited) string {
	line, err := json.Marshal(e)
	if err != nil {
		return "" // cannot fail: the entry has only strings and a time
	}
	return string(wording.PrintableJSON(line)) + "\n"
}
