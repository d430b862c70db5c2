package operate

import (
	"io"

	"github.com/zabkeeper/zabkeeper/cli/console"
)

// printResult prints a command's result: the text for people, or else the value in the format of --output.
func printResult(w io.Writer, format console.Format, text string, value any) error {
	if format != console.Text {
		return format.Write(w, value)
	}
	_, err := io.WriteString(w, text+"\n")
	return err
}
