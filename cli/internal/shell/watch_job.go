package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/process"
)

// watchJob is the command that 'watch' runs for each change.
type watchJob struct {
	sh        *shell
	command   []string
	variables []string // are added to the command's environment
	reaper    process.Reaper

	mustSucceed bool // a failure of the command ends the watch
}

// newWatchJob refuses a command that cannot be run, because the first change may come long after the user has left.
func newWatchJob(sh *shell, command []string) (*watchJob, error) {
	if _, err := exec.LookPath(command[0]); err != nil && !errors.Is(err, exec.ErrDot) {
		return nil, fmt.Errorf("cannot run %s: %w; check its name", command[0], innermost(err))
	}
	variables, err := sh.flags.JobVariables(sh.cluster)
	return &watchJob{sh: sh, command: command, variables: variables}, err
}

// innermost drops the wrappers that only repeat a program's name.
func innermost(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// runsNoJob reports whether the command does not run for this change.
func (c *change) runsNoJob() bool {
	// The znode has been deleted since. Empty input would be mistaken for its data, and the deletion is reported next.
	if c.Overwritten && c.read == nil {
		return true
	}
	// If a slow command ran for each change of a burst, it would fall ever further behind.
	return c.covered
}

// runFor runs the command for a change. If the command fails, it prints the failure, and the watch goes on, unless
// mustSucceed is set. A command that cannot be found always ends the watch.
func (j *watchJob) runFor(ctx context.Context, c change) error {
	if c.runsNoJob() {
		return nil
	}
	env := slices.Concat(os.Environ(), j.variables, []string{"ZABKEEPER_CHANGE=" + c.Change, "ZABKEEPER_PATH=" + c.Path})
	var input io.Reader
	if c.read != nil {
		file, discard, err := inputFile(c.read.data)
		if err != nil {
			return fmt.Errorf("cannot pass the data of %s to %s: %w", c.Path, j.command[0], err)
		}
		defer discard()
		input = file
		env = append(env, fmt.Sprintf("ZABKEEPER_VERSION=%d", c.read.stat.Version))
	}
	cmd := j.prepare(ctx, j.command, env, input)
	err := j.reaper.Run(cmd)
	// ENOEXEC means a script without "#!". Run it with /bin/sh, as shells and 'zabkeeper lock' do.
	if errors.Is(err, syscall.ENOEXEC) {
		err = j.reaper.Run(j.prepare(ctx, append([]string{"/bin/sh", cmd.Path}, j.command[1:]...), env, input))
	}
	if errors.Is(err, exec.ErrNotFound) {
		return err
	}
	if err != nil && j.mustSucceed {
		return fmt.Errorf("%s failed after %s was %s: %w", j.command[0], c.Path, c.Change, err)
	}
	if err != nil && ctx.Err() == nil {
		_, _ = fmt.Fprintf(j.sh.Stderr, "%s failed after %s was %s: %v\n", j.command[0], c.Path, c.Change, err)
	}
	return nil
}

func (j *watchJob) prepare(ctx context.Context, args, env []string, input io.Reader) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	if errors.Is(cmd.Err, exec.ErrDot) { // the user has put this directory into PATH
		cmd.Err = nil
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, console.Direct(j.sh.Stdout), j.sh.Stderr
	cmd.Env = env
	return cmd
}

// inputFile returns a file that has the data, for a command's standard input. A pipe would end early if this process
// were stopped, and the command would take the first part for the whole.
func inputFile(data []byte) (_ *os.File, discard func(), _ error) {
	f, discard, err := namelessFile()
	if err != nil {
		return nil, nil, err
	}
	if _, err = f.Write(data); err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		discard()
		return nil, nil, err
	}
	return f, discard, nil
}
