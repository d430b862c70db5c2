package usershell

import (
	"io"
	"os"

	"golang.org/x/sys/windows"
)

// EnableEscapes asks a console to obey escape sequences. By default, the classic Windows console prints them as text.
func EnableEscapes(output io.Writer) {
	f, ok := output.(*os.File)
	if !ok {
		return
	}
	console := windows.Handle(f.Fd())
	var mode uint32
	if windows.GetConsoleMode(console, &mode) == nil {
		mode |= windows.ENABLE_PROCESSED_OUTPUT | windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING
		_ = windows.SetConsoleMode(console, mode) // every Windows that Go supports has these modes
	}
}
