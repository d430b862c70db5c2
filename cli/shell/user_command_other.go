//go:build !windows

package shell

import "os/exec"

const defaultEditor = "vi"

// userCommand returns a command line from a variable such as EDITOR, with a file as its last argument unless that is empty.
func userCommand(line, file string) *exec.Cmd {
	if file != "" {
		line += ` "$1"`
	}
	return exec.Command("sh", "-c", line, "sh", file)
}
