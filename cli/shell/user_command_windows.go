package shell

import (
	"os/exec"
	"syscall"
)

const defaultEditor = "notepad"

// userCommand returns a command line from a variable such as EDITOR, with a file as its last argument unless that is empty.
func userCommand(line, file string) *exec.Cmd {
	c := exec.Command("cmd")
	if file != "" { // in a variable, because cmd would expand a percent sign in a znode's name
		c.Env = append(c.Environ(), "ZABKEEPER_EDITED="+file)
		line += ` "%ZABKEEPER_EDITED%"`
	}
	c.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd /d /s /c "` + line + `"`} // cmd does not understand Go's quoting
	return c
}
