package console

import "io"

// PrintResult prints a command's result: the text for people, or else the value in the format of --output.
func PrintResult(w io.Writer, format Format, text string, value any) error {
	if format != Text {
		return format.Write(w, value)
	}
	_, err := io.WriteString(w, text+"\n")
	return err
}

// ValuesLeftOut is the line on standard error of every command that shows values only with --values.
const ValuesLeftOut = "values are left out, because they may be secret; --values shows them"
