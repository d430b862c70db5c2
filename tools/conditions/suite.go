package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// outcome is what became of a mutant.
type outcome string

const (
	noticed   outcome = "noticed"
	survived  outcome = "survived"
	unreached outcome = "unreached" // it changes no value in any test
	undecided outcome = "undecided" // it has survived the tests for which there was time
)

// suite is the compiled tests of a package.
type suite struct {
	folder, binary, work string
	tests                []test // the quickest first
}

type test struct {
	name    string
	cpu     time.Duration // unlike the elapsed time, it does not depend on what else the machine does
	elapsed time.Duration
	reached []string // the numbers of the mutants that change a value in it
}

// buildSuite compiles the tests, and runs each one without a mutant.
func buildSuite(folder, overlay, work string, skip *regexp.Regexp) (*suite, error) {
	s := &suite{folder: folder, binary: filepath.Join(work, "tests"), work: work}
	compile := exec.Command("go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", s.binary)
	compile.Dir = folder
	if output, err := compile.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("cannot compile the tests: %w\n%s", err, output)
	}
	names, err := s.command(context.Background(), "", "-test.list", "^(Test|Fuzz)").Output()
	if err != nil {
		return nil, fmt.Errorf("cannot list the tests: %w", err)
	}
	for name := range strings.FieldsSeq(string(names)) {
		if skip.MatchString(name) {
			continue
		}
		t, err := s.measure(name)
		if err != nil {
			return nil, err
		}
		s.tests = append(s.tests, t)
	}
	slices.SortFunc(s.tests, func(a, b test) int { return cmp.Compare(a.cpu, b.cpu) })
	return s, nil
}

func (s *suite) command(ctx context.Context, variable string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.binary, args...)
	cmd.Dir = s.folder
	cmd.Env = append(os.Environ(), "TMPDIR="+s.work, variable)
	return cmd
}

func (s *suite) measure(name string) (test, error) {
	file := filepath.Join(s.work, "reached")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return test{}, err
	}
	cmd := s.command(context.Background(), "REACHED="+file, "-test.run", "^"+name+"$")
	began := time.Now()
	if output, err := cmd.CombinedOutput(); err != nil {
		return test{}, fmt.Errorf("%s fails without a mutant: %w\n%s", name, err, output)
	}
	reached, err := os.ReadFile(file)
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return test{name: name, cpu: cpu, elapsed: time.Since(began), reached: strings.Fields(string(reached))}, err
}

// try runs the tests that a mutant can affect, until one fails or hangs.
func (s *suite) try(mutant int, budget time.Duration) outcome {
	number := strconv.Itoa(mutant)
	result := unreached
	for _, t := range s.tests {
		if !slices.Contains(t.reached, number) {
			continue
		}
		if budget -= t.cpu; budget < 0 {
			return undecided
		}
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second+5*t.elapsed)
		err := s.command(ctx, "MUTANT="+number, "-test.failfast", "-test.run", "^"+t.name+"$").Run()
		cancel()
		if err != nil {
			return noticed
		}
		result = survived
	}
	return result
}
