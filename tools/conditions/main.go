// Program conditions finds the conditions of a package that none of its tests guards. It negates each condition, and
// drops each term of && and ||, one at a time. Each such change is a mutant, and the program prints the mutants with
// which the package's tests still pass. The first FOLDER names the package. If more folders are given, the tests of
// their packages are run too.
//
//	conditions [-files REGEXP] [-run REGEXP] [-time DURATION] FOLDER [FOLDER...]
//
// The package is compiled once, through an overlay, with a switch that can turn on each mutant at run time. A first run
// of each test shows which mutants would change a value in that test. For each mutant, only the tests that it can
// affect are run, the quickest first.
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
	tests := flag.String("run", "", "run only the tests whose names match")
	perMutant := flag.Duration("time", time.Minute, "leave out the tests that would take a mutant beyond this time")
	flag.Parse()
	if flag.NArg() == 0 {
		log.Fatal("name the folder of a package")
	}
	if err := run(flag.Args(), regexp.MustCompile(*files), regexp.MustCompile(*tests), *perMutant); err != nil {
		log.Fatal(err)
	}
}

func run(folders []string, files, tests *regexp.Regexp, perMutant time.Duration) error {
	work, err := os.MkdirTemp("", "conditions")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work) //nolint:errcheck // only temporary files
	mutants, overlay, err := writeOverlay(folders[0], files, work)
	if err != nil {
		return err
	}
	s := suite{overlay: overlay, work: work}
	for _, folder := range folders {
		if err := s.add(folder, tests); err != nil {
			return err
		}
	}
	counts := map[outcome]int{}
	for number, description := range mutants {
		result := s.try(number, perMutant)
		counts[result]++
		if result != noticed {
			_, _ = fmt.Fprintf(os.Stdout, "%s: %s\n", result, description)
		}
	}
	_, _ = fmt.Fprintf(os.Stdout, "%d mutants: %v\n", len(mutants), counts)
	return nil
}
