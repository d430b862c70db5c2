package operating_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// startUnread starts a command whose output is a full pipe, with a reader that has "ended" or "stalled".
func startUnread(t *testing.T, reader string, args ...string) *exec.Cmd {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer w.Close()
	t.Cleanup(func() { r.Close() })
	size, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
	require.NoError(t, err)
	_, err = w.Write(make([]byte, size))
	require.NoError(t, err)
	if reader == "ended" {
		require.NoError(t, r.Close())
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, processes.Binary, args...)
	cmd.Stdout = w
	cmd.Stderr = w
	require.NoError(t, cmd.Start())
	return cmd
}

func TestServicesOutliveTheReaderOfTheirLog(t *testing.T) {
	t.Parallel()
	for _, reader := range []string{"ended", "stalled"} {
		t.Run(reader, func(t *testing.T) {
			t.Parallel()
			ports := processes.FreePorts(t, 2)
			direct := fmt.Sprint("127.0.0.1:", ports[0])
			balanced := fmt.Sprint("127.0.0.1:", ports[1])
			settings := filepath.Join(t.TempDir(), "server.toml")
			require.NoError(t, os.WriteFile(settings, []byte(`audit_log = "/dev/stdout"`), 0o600))
			server := startUnread(t, reader, "serve", "--config", settings, "--data", t.TempDir(), "--client-address", direct)
			processes.Eventually(t, "the server serves", func() bool { return processes.Status(direct, "Mode") != "" })

			sidecar := startUnread(t, reader, "balance", "--keep-connections", "--listen", balanced, "--server", direct)
			processes.Eventually(t, "the sidecar serves", func() bool {
				_, err := processes.Run("ls", "/", "--server", balanced)
				return err == nil
			})

			folder := t.TempDir()
			backup := startUnread(t, reader, "backup", "create", "--every", "100ms", folder, direct)
			processes.Eventually(t, "backups go on", func() bool {
				list, _ := processes.Run("backup", "list", "-o", "json", folder)
				return strings.Count(list, `"zxid"`) > 2
			})

			second := startUnread(t, reader, "serve", "--data", t.TempDir(), "--client-address", direct)
			require.EqualError(t, second.Wait(), "exit status 1", "a server that fails must end")
			require.EqualError(t, startUnread(t, "ended", "ls", "/", "--server", direct).Wait(), "signal: broken pipe")
			for _, cmd := range []*exec.Cmd{backup, sidecar, server} {
				require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
				require.NoError(t, cmd.Wait(), cmd.Args)
			}
		})
	}
}
