package manifests

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRestoreAfterFailedUpgrade: if Helm refuses the new values, the job still has those of the last restore, such as --replace.
func TestRestoreAfterFailedUpgrade(t *testing.T) {
	page, err := os.ReadFile("../../docs/operate/kubernetes-backups.md")
	require.NoError(t, err)
	commands := regexp.MustCompile("(?m)^helm upgrade [^`]*cronjob/zabkeeper-restore[^`]*").Find(page)
	require.NotEmpty(t, commands)
	const programs = `helm() { return 1; }; kubectl() { echo "kubectl $*" >&2; }; `
	out, err := exec.CommandContext(t.Context(), "sh", "-c", programs+string(commands)).CombinedOutput()
	require.Empty(t, string(out))
	require.Error(t, err)
}

// TestRestoreHasADeadline: a job that waits for a volume must not overwrite the data days later.
func TestRestoreHasADeadline(t *testing.T) {
	const from = "restore.from=s3://backups/a"
	require.Contains(t, render(t, from), "activeDeadlineSeconds: 900\n")
	require.Contains(t, render(t, from, "restore.deadlineSeconds=3600"), "activeDeadlineSeconds: 3600\n")
}

// TestRestoreFromOtherBackups: a release that makes no backups can restore those of another.
func TestRestoreFromOtherBackups(t *testing.T) {
	require.Empty(t, read(t, render(t)).restore.Name)
	r := read(t, render(t, "restore.from=s3://backups/a"))
	require.NotEmpty(t, r.restore.Name)
	require.Contains(t, r.restore.Spec.JobTemplate.Spec.Template.Spec.Containers[0].Args, "s3://backups/a")
}
