// Program conditions finds the conditions of a package that none of its tests guards. It negates each condition, and
// drops each term of && and ||, one at a time. Each such change is a mutant, and the program prints the mutants with
// which the package's tests still pass. The first FOLDER names the package. If more folders are given, the tests of
// their packages are run too.
//
//	conditions [-check] [-files REGEXP] [-again FILE] [-run REGEXP] [-skip REGEXP] [-time DURATION] FOLDER [FOLDER...]
//
// Two kinds of mutants need no test. Those in assertions are not tried: they are in the arguments of invariant.Assert, or
// in a function whose name begins with "audit". Those that cannot change the behaviour belong in the package's file
// equivalent_mutants.txt, with the reason. They are printed only if a test notices them, which disproves the reason.
//
// The package is compiled once, through an overlay, with a switch that can turn on each mutant at run time. A first run
// of each test shows which mutants would change a value in that test. For each mutant, only the tests that it can
// affect are run, the quickest first.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// options are the program's flags and arguments.
type options struct {
	folders          []string
	files, run, skip *regexp.Regexp
	again            string
	perMutant        time.Duration
	check            bool
}

func main() {
	log.SetFlags(0)
	o := options{files: regexp.MustCompile(""), run: regexp.MustCompile(""), skip: regexp.MustCompile("^$")}
	flag.TextVar(o.files, "files", o.files, "try only the mutants in files whose names match")
	flag.TextVar(o.run, "run", o.run, "run only the tests whose names match")
	flag.TextVar(o.skip, "skip", o.skip, "leave out the tests whose names match")
	flag.StringVar(&o.again, "again", "", "try only the mutants in this `file`, which has the output of an earlier run")
	flag.DurationVar(&o.perMutant, "time", time.Minute, "leave out the tests that would take a mutant beyond this time")
	flag.BoolVar(&o.check, "check", false, "fail if any mutant is printed")
	flag.Parse()
	if o.folders = flag.Args(); len(o.folders) == 0 {
		log.Fatal("name the folder of a package")
	}
	if err := run(o, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(o options, out io.Writer) error {
	work, err := os.MkdirTemp("", "conditions")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work) //nolint:errcheck // only temporary files
	mutants, overlay, err := writeOverlay(o.folders[0], work)
	if err != nil {
		return err
	}
	equivalent, err := readList(o.folders[0], mutants)
	if err != nil {
		return err
	}
	chosen, err := o.choose(mutants)
	if err != nil {
		return err
	}
	s := suite{overlay: overlay, work: work}
	for _, folder := range o.folders {
		if err := s.add(folder, o.selects); err != nil {
			return err
		}
	}

	counts := map[outcome]int{}
	printed := 0
	for _, number := range chosen {
		m := mutants[number]
		if m.assertion {
			counts[assertion]++
			continue
		}
		result := s.try(number, o.perMutant)
		if slices.Contains(equivalent, m.name) {
			result = result.ifListed()
		}
		counts[result]++
		if result != noticed && result != listed {
			printed++
			_, _ = fmt.Fprintf(out, "%s: %s: %s\n", result, m.position, m.name)
		}
	}
	_, _ = fmt.Fprintf(out, "%d mutants: %v\n", len(chosen), counts)
	if o.check && printed > 0 {
		return fmt.Errorf("the mutants above are not accounted for: test the rule that each condition serves, or correct %s/%s",
			o.folders[0], listFile)
	}
	return nil
}

// selects reports whether to run a test.
func (o options) selects(test string) bool {
	return o.run.MatchString(test) && !o.skip.MatchString(test)
}

// choose returns the numbers of the mutants to try.
func (o options) choose(mutants []mutant) (numbers []int, err error) {
	var earlier []byte
	if o.again != "" {
		if earlier, err = os.ReadFile(o.again); err != nil {
			return nil, err
		}
	}
	for number, m := range mutants {
		file, _, _ := strings.Cut(m.position, ":")
		wanted := o.again == "" || strings.Contains(string(earlier), ": "+m.name+"\n")
		if wanted && o.files.MatchString(file) {
			numbers = append(numbers, number)
		}
	}
	return numbers, nil
}
