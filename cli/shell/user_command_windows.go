package shell

import (
	"os/exec"
	"syscall"
)

const defaultEditor = "notepad"

// userCommand returns a command that runs line, which comes from a variable such as EDITOR. If file is not empty, it is
// added as the last argument.
func userCommand(line, file string) *exec.Cmd {
	c := exec.Command("cmd")
	if file != "" { // in a variable, because cmd would expand a percent sign in a znode's name
		c.Env = append(c.Environ(), "ZABKEEPER_EDITED="+file)
		line += ` "%ZABKEEPER_EDITED%"`
	}
	c.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd /d /s /c "` + line + `"`} // cmd does not understand Go's quoting
	return c
}
