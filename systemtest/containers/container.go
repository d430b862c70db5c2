// Package containers runs the server as in its container image, without a container engine: in a root directory with
// only the binary, and with its own network namespace, host name and hosts file.
package containers

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// Container is a program in its own root directory.
type Container struct {
	*process.Process
	Root        string   // its root directory
	Enter       []string // a command that runs a program in its network namespace
	Environment []string
	User        string // user:group by number; empty for root
	Plain       bool   // without the variables that the Dockerfile sets

	t    testing.TB
	name string
}

// New creates the files that the Dockerfile puts into the image, and the hosts file of a container engine.
func New(t testing.TB, root, name, hosts string) *Container {
	t.Helper()
	c := &Container{t: t, Root: root, name: name}
	c.installProgram()
	for _, name := range []string{"passwd", "group", "zabkeeper-image"} {
		text, err := os.ReadFile(filepath.Join(imageFiles(), name))
		require.NoError(t, err)
		c.Write("etc/"+name, text, 0o644)
	}
	c.Write("etc/hosts", []byte(hosts), 0o644)
	require.NoError(t, os.Mkdir(filepath.Join(root, "bin"), 0o755))
	for _, script := range []string{"zkServer.sh", "zkCli.sh"} {
		require.NoError(t, os.Symlink("zabkeeper", filepath.Join(root, "usr/bin", script)))
		require.NoError(t, os.Symlink("../usr/bin/"+script, filepath.Join(root, "bin", script)))
	}
	require.NoError(t, os.Mkdir(filepath.Join(root, "tmp"), 0o777))
	t.Cleanup(func() {
		c.Kill()
		if t.Failed() && c.Process != nil {
			t.Logf("%s:\n%s", name, c.LogTail())
		}
	})
	return c
}

// installProgram hard-links the program into the root directory. If that fails, as it does across file systems, it
// copies the program.
func (c *Container) installProgram() {
	c.t.Helper()
	file := filepath.Join(c.Root, "usr/bin/zabkeeper")
	require.NoError(c.t, os.MkdirAll(filepath.Dir(file), 0o755))
	if os.Link(processes.Binary, file) == nil {
		return
	}
	binary, err := os.ReadFile(processes.Binary)
	require.NoError(c.t, err)
	c.Write("usr/bin/zabkeeper", binary, 0o755)
}

// imageFiles returns the directory that the Dockerfile copies to /etc. Tests run two levels below the project's root.
func imageFiles() string { return filepath.Join("..", "..", "packaging", "container", "etc") }

// Write adds a file.
func (c *Container) Write(name string, text []byte, mode os.FileMode) {
	c.t.Helper()
	file := filepath.Join(c.Root, name)
	require.NoError(c.t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(c.t, os.WriteFile(file, text, mode))
}

// Command returns a command that runs a program in the container.
func (c *Container) Command(args ...string) *exec.Cmd {
	all := slices.Concat(c.Enter, []string{"unshare", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, c.name, "chroot"})
	if c.User != "" {
		all = append(all, "--userspec="+c.User)
	}
	all = slices.Concat(all, []string{c.Root}, args)
	cmd := exec.Command(all[0], all[1:]...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	if !c.Plain {
		cmd.Env = append(cmd.Env, "ZOO_DATA_DIR=/data")
	}
	cmd.Env = append(cmd.Env, c.Environment...)
	return cmd
}

// Start starts a program, which ends with the test.
func (c *Container) Start(args ...string) {
	c.t.Helper()
	var err error
	c.Process, err = process.Start(c.Command(args...), c.Root+".log")
	require.NoError(c.t, err)
}
