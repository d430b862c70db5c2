// Package remedy writes the shell commands that a server's messages offer for its files.
//
// Contract. It only builds text. On Linux, a command does nothing while its server runs.
package remedy

import (
	"fmt"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

var (
	plainPath      = regexp.MustCompile(`^[\w./-]+$`)
	inDoubleQuotes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")
)

// Command formats a command that holds the lock of the data directory while it runs.
func Command(data, format string, paths ...string) string {
	var words []any
	for _, path := range paths {
		words = append(words, Quote(path))
	}
	command := fmt.Sprintf(format, words...)
	if runtime.GOOS != "linux" { // other systems lack the program flock
		return command
	}
	return fmt.Sprintf("(flock -n 9 || ! echo stop the server first && %s) 9>>%s", command, Quote(filepath.Join(data, "lock")))
}

// Quote makes a path one word. It uses double quotes, because messages put the whole command in single ones.
func Quote(path string) string {
	if plainPath.MatchString(path) {
		return path
	}
	return `"` + inDoubleQuotes.Replace(path) + `"`
}
