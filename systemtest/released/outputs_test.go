package released_test

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestOutputs runs what scripts run, and compares standard output and exit status with those of 0.2.0.
// Objects in JSON may have more keys now. "…" stands for any value.
func TestOutputs(t *testing.T) {
	t.Parallel()
	cluster := processes.New(t, 1)
	cluster.StartAll()
	dir := t.TempDir()
	require.NoError(t, os.Symlink(processes.Binary, filepath.Join(dir, "zabkeeper")))
	script := "$ "
	for _, block := range strings.Split("\n"+strings.Join(lines(t, "outputs.txt"), "\n"), "\n"+script)[1:] {
		line, want, _ := strings.Cut(block, "\n")
		cmd := exec.Command("sh", "-c", line)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="+dir,
			"ZABKEEPER_SERVERS="+cluster.Servers[0].Client)
		out, err := cmd.Output()
		got := string(out)
		if exit, failed := errors.AsType[*exec.ExitError](err); failed {
			got += "[" + exit.String() + "]\n"
		} else if err != nil {
			t.Fatal(err)
		}
		if !sameOutput(strings.TrimSuffix(want, "\n"), strings.TrimSuffix(got, "\n")) {
			t.Errorf("%s\nprints\n%s\nand printed\n%s", line, got, want)
		}
	}
}

func sameOutput(want, got string) bool {
	wanted, printed := strings.Split(want, "\n"), strings.Split(got, "\n")
	if len(wanted) != len(printed) {
		return false
	}
	for i := range wanted {
		var a, b any
		if json.Unmarshal([]byte(wanted[i]), &a) == nil && json.Unmarshal([]byte(printed[i]), &b) == nil {
			if !includes(b, a) {
				return false
			}
		} else if wanted[i] != printed[i] {
			return false
		}
	}
	return true
}

// includes reports whether a JSON value has everything that want has.
func includes(value, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		object, ok := value.(map[string]any)
		for key := range want {
			if part, exists := object[key]; !exists || !includes(part, want[key]) {
				return false
			}
		}
		return ok
	case []any:
		list, ok := value.([]any)
		if !ok || len(list) != len(want) {
			return false
		}
		for i := range want {
			if !includes(list[i], want[i]) {
				return false
			}
		}
		return true
	}
	return want == "…" || value == want
}
