package audit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/clients"
)

func TestFieldsCannotForgeOthers(t *testing.T) {
	e := &clients.Audited{Time: time.Date(2026, 1, 31, 12, 34, 56, 0, time.UTC), User: "\x1b[31mred\tresult=success\n\u202e",
		Operation: "delete", Result: clients.Failure}
	const want = "2026-01-31 12:34:56,000 ERROR audit.Log4jAuditLogger: " +
		"user=\uFFFD[31mred result=success\uFFFD\uFFFD\toperation=delete\tresult=failure\n"
	if got := formatText(e); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestJSONCannotControlTheTerminal(t *testing.T) {
	require.Contains(t, formatJSON(&clients.Audited{User: "a\u009b\u202e"}), `"a\u009b\u202e"`)
}
