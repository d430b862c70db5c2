// Package timeouts gives the servers of tests long timeouts, so that a starved machine causes no election. A killed
// leader is replaced just as quickly as with the defaults, because its connections close. But a leader that has lost
// its quorum keeps leading for several seconds.
//
// Contract: the harness passes the settings of each ensemble through this package. Settings that contain Real, or that have timeouts of
// their own, stay as they are.
package timeouts

import (
	"fmt"
	"strings"
)

// Real is a line for the settings, in TOML or in a zoo.cfg, that keeps the product's default timeouts. It is for tests
// that pause or isolate servers, and for tests that check whether load makes the leader lose its leadership.
const Real = "# This test needs the default timeouts.\n"

// long lists the long timeouts. It uses only keys of [timing] that every release knows. The values are below the
// default of sync_limit.
var long = []struct{ key, value string }{
	{"link_timeout", "8s"},
	{"follow_timeout", "8s"},
	{"quorum_timeout", "7s"},
	{"peer_timeout", "7s"},
}

// InTOML returns the settings with long timeouts.
func InTOML(settings string) string {
	if strings.Contains(settings, Real) || strings.Contains(settings, "[timing]") {
		return settings
	}
	return settings + "\n[timing]\n" + lines("%s = %q\n")
}

// InZooCfg returns the text of a zoo.cfg with long timeouts. ZooKeeper ignores them.
func InZooCfg(text string) string {
	if strings.Contains(text, Real) || strings.Contains(text, "timing.") {
		return text
	}
	return text + "\n" + lines("timing.%s=%s\n")
}

func lines(format string) string {
	var text strings.Builder
	for _, timeout := range long {
		fmt.Fprintf(&text, format, timeout.key, timeout.value)
	}
	return text.String()
}
