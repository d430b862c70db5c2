// Command coverage writes docs/migrate/coverage.md: how zabkeeper differs from ZooKeeper (differences.txt), and which
// features of ZooKeeper (features.txt) have tests. Its own test fails if the page is out of date.
//
// A test covers a feature if the feature's ID begins the name of a row (an element of a
// []row that a Test function uses), or if the comment of the test lists the ID:
//
//	// covers: O05, O07
package main

import (
	"flag"
	"fmt"
	"os"
)

const pageFile = "docs/migrate/coverage.md"

func main() {
	list := flag.Bool("tests", false, "print the tests of each feature instead")
	flag.Parse()
	features, err := covered(".")
	switch {
	case err != nil:
	case *list:
		_, err = fmt.Fprint(os.Stdout, tests(features))
	default:
		var text []byte
		if text, err = page(features); err == nil {
			err = os.WriteFile(pageFile, text, 0o644)
		}
	}
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// covered returns the features with the tests of the module in root.
func covered(root string) ([]feature, error) {
	features, err := readFeatures(featureText)
	if err != nil {
		return nil, err
	}
	found, err := findTests(root)
	if err != nil {
		return nil, err
	}
	return features, assign(features, found)
}
