// Package seeded makes property-based tests draw the same cases in each run, also under a plain 'go test'. Only tests import it,
// for its effect.
//
// Contract: the seed is 1, unless RAPID_SEED or -rapid.seed names another one. With 0, each run has a new seed.
package seeded

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flag
)

func init() { //nolint:gochecknoinits // the default must be set before 'go test' parses the flags
	if os.Getenv("RAPID_SEED") == "" {
		_ = flag.Set("rapid.seed", "1") // TestSeedIsFixed notices if the flag is gone
	}
}
