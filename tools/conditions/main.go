// Program conditions finds the conditions of a package that none of its tests guards. It negates each condition, and drops
// each term of && and ||, one at a time, and prints the mutants with which the package's tests still pass.
//
//	conditions [-files REGEXP] [-skip REGEXP] [-time DURATION] FOLDER
//
// The package is compiled once, through an overlay, with a switch at every mutant. A first run of each test shows which mutants
// would change a value in it, and only those tests are run for a mutant, the quickest first.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"regexp"
	"time"
)

func main() {
	files := flag.String("files", "", "mutate only the files whose names match")
	skip := flag.String("skip", "^$", "leave out the tests whose names match")
	perMutant := flag.Duration("time", time.Minute, "leave out the tests that would take a mutant beyond this time")
	flag.Parse()
	if flag.NArg() != 1 {
		log.Fatal("name the folder of one package")
	}
	if err := run(flag.Arg(0), regexp.MustCompile(*files), regexp.MustCompile(*skip), *perMutant); err != nil {
		log.Fatal(err)
	}
}

func run(folder string, files, skip *regexp.Regexp, perMutant time.Duration) error {
	work, err := os.MkdirTemp("", "conditions")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work) //nolint:errcheck // only temporary files
	mutants, overlay, err := writeOverlay(folder, files, work)
	if err != nil {
		return err
	}
	s, err := buildSuite(folder, overlay, work, skip)
	if err != nil {
		return err
	}
	counts := map[outcome]int{}
	for number, description := range mutants {
		result := s.try(number, perMutant)
		counts[result]++
		if result != noticed {
			fmt.Printf("%s: %s\n", result, description)
		}
	}
	fmt.Printf("%d mutants: %v\n", len(mutants), counts)
	return nil
}
