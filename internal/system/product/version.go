package product

import (
	"cmp"
	"runtime/debug"
	"time"
)

// number is the version of this source. The Makefile reads it from this line.
const number = "0.19.0"

// release is the version of an installation package or a preview build, and overrides the constant 'number'. The linker
// sets it.
var release string

// SourceVersion returns the version of this source, which no build can override.
func SourceVersion() string { return number }

// Version is the version that this program shows to people.
var Version = cmp.Or(release, number)

// Built returns when the code of this program was committed. It is not the time of the build, so
// that the same code always gives the same program.
func Built() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if at, err := time.Parse(time.RFC3339, s.Value); s.Key == "vcs.time" && err == nil {
				return at.UTC().Format("2006-01-02 15:04 UTC")
			}
		}
	}
	return "an unknown date"
}
