// Package invariant ends the process when it detects a bug in the program, because a faulty server
// is worse than none. Invalid input from files, clients or other servers must never end up here.
package invariant

import "fmt"

// Assert panics unless ok is true. On hot paths, call it without args, because they would be
// allocated even if ok is true.
func Assert(ok bool, format string, args ...any) {
	if !ok {
		panic("broken invariant: " + fmt.Sprintf(format, args...))
	}
}
