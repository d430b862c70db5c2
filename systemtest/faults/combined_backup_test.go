//go:build linux

package faults

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// startBackup starts the continuous backup. It gets one address, and has to learn the other members from the cluster.
func (o *operator) startBackup() {
	o.Helper()
	args := []string{"backup", "create", "--continuous", "--every", "45s", "--keep", "2", "--tls", o.certificates,
		o.backups, o.cluster.Servers[0].Client}
	var err error
	o.backup, err = process.Start(exec.Command(processes.Binary, append(args, o.credentials()...)...), filepath.Join(o.TempDir(), "backup.log"))
	require.NoError(o, err)
}

func (o *operator) endBackup() {
	o.backup.Kill()
	if o.Failed() {
		o.Logf("last lines of the backup:\n%s", o.backup.LogTail())
	}
}

func (o *operator) wantBackupRunning() {
	o.Helper()
	if o.backup.Ended() {
		o.Fatal("the continuous backup has ended by itself")
	}
}

// restartBackup kills the backup, and starts it again just before a fault.
func (o *operator) restartBackup() {
	o.wantBackupRunning()
	o.backup.Kill()
	o.faults++
	o.startBackup()
	o.injectFault(faultsDuring, "the start of the backup", 3*time.Second)
}

// compareWithBackup restores the present state into a new server, which must then equal the cluster, with all versions and zxids.
// No load may be running.
func (o *operator) compareWithBackup() {
	o.Helper()
	now := time.Now().UTC().Format(time.RFC3339Nano)
	scratchCluster := processes.New(o, 1)
	restored := scratchCluster.Servers[0]
	o.retry("the restore", func() error { // it is refused until a quorum has confirmed that the backup covers that time
		o.wantBackupRunning()
		_, err := processes.Run("backup", "restore", "--at", now, o.backups, restored.Client)
		return err
	})
	out, err := processes.Run("diff", "--numbers", strings.Join(clientAddresses(o.cluster.Servers), ","), restored.Client)
	if err != nil {
		o.Fatalf("the cluster differs from its backup as of %s: %.3000s", now, out)
	}
	o.Logf("restored the backup: %s", strings.TrimSpace(out))
	scratchCluster.Drop(restored)
	require.NoError(o, os.RemoveAll(restored.Data))
}
