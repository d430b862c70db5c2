package cli

import (
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

// TestScriptsTellNoDataFromEmptyData: scripts can distinguish null data from empty data by the field text of an export, and
// by the exit status of diff.
func TestScriptsTellNoDataFromEmptyData(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	run("create -p /none/a\ncreate -p /empty/a ''\n", "cli")
	for path, want := range map[string]string{"/none": `{"path":"/a"}`, "/empty": `{"path":"/a","text":""}`} {
		if _, export, _ := run("", "export", path); !strings.Contains(export, want+"\n") {
			t.Errorf("%s: got %s, want %s", path, export, want)
		}
	}
	if status, out, _ := run("", "diff", "/none", "/empty"); status != 1 || !strings.HasPrefix(out, "/a: no data") {
		t.Errorf("diff: status %d, %s", status, out)
	}
}

func TestImportKeepsTheOrderOfALongUsedQueue(t *testing.T) {
	longtests.Mark(t)
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	_, _, stderr := run(`{"path":"/"} {"path":"/entry-0001050000"}`, "import", "--counter-steps", "1050000", "/queue")
	if _, created, _ := run("", "create", "-s", "/queue/entry-", "new"); !strings.Contains(created, "entry-0001050001") {
		t.Errorf("got %s after %s", created, stderr)
	}
}
