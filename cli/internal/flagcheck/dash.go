package flagcheck

import (
	"errors"
	"slices"
)

// dash is what many programs take for standard input or output.
const dash = "-"

const dashProblem = "does not stand for standard input or output here; if a file or folder has that name, write ./-"

// RefuseDash returns an error if one of these names of files or folders is a dash.
func RefuseDash(names ...string) error {
	if slices.Contains(names, dash) {
		return errors.New(dash + " " + dashProblem)
	}
	return nil
}

// textFlags take any text, which may be a dash or begin with one.
var textFlags = []string{"after", "identifier", "name", "prefix", "room"}

func (l *Line) takesText(flag string) bool {
	return slices.Contains(textFlags, flag) || l.command == "find" && flag == "data"
}

// takesDash reports whether a dash is a valid value of the flag. The shell decides that for --file, because it depends
// on where the commands come from.
func (l *Line) takesDash(flag string) bool { return flag == "file" || l.takesText(flag) }
