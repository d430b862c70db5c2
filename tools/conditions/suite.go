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

// suite is the tests of some packages, compiled with the switches.
type suite struct {
	overlay, work string
	tests         []test // the quickest first
}

// program is the compiled tests of one package.
type program struct{ folder, binary string }

func (p program) command(ctx context.Context, variable string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, p.binary, args...)
	cmd.Dir = p.folder
	// TMPDIR is inside the work directory, because a test that is killed leaves its temporary files behind.
	cmd.Env = append(os.Environ(), "TMPDIR="+filepath.Dir(p.binary), variable)
	return cmd
}

type test struct {
	program
	name    string
	cpu     time.Duration // unlike the elapsed time, it does not depend on what else the machine does
	elapsed time.Duration
	reached []string // the numbers of the mutants that change a value in it
}

// add compiles the tests of a package, and runs each one without a mutant.
func (s *suite) add(folder string, tests *regexp.Regexp) error {
	p := program{folder: folder, binary: filepath.Join(s.work, fmt.Sprint("tests", len(s.tests)))}
	compile := exec.Command("go", "test", "-c", "-vet=off", "-overlay", s.overlay, "-o", p.binary)
	compile.Dir = folder
	if output, err := compile.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot compile the tests of %s: %w\n%s", folder, err, output)
	}
	names, err := p.command(context.Background(), "MUTANT=", "-test.list", "^(Test|Fuzz)").Output()
	if err != nil {
		return fmt.Errorf("cannot list the tests of %s: %w", folder, err)
	}
	for name := range strings.FieldsSeq(string(names)) {
		if !tests.MatchString(name) {
			continue
		}
		t, err := s.measure(p, name)
		if err != nil {
			return err
		}
		s.tests = append(s.tests, t)
	}
	slices.SortFunc(s.tests, func(a, b test) int { return cmp.Compare(a.cpu, b.cpu) })
	return nil
}

func (s *suite) measure(p program, name string) (test, error) {
	file := filepath.Join(s.work, "reached")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return test{}, err
	}
	cmd := p.command(context.Background(), "REACHED="+file, "-test.run", "^"+name+"$")
	began := time.Now()
	if output, err := cmd.CombinedOutput(); err != nil {
		return test{}, fmt.Errorf("%s fails without a mutant: %w\n%s", name, err, output)
	}
	reached, err := os.ReadFile(file)
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return test{program: p, name: name, cpu: cpu, elapsed: time.Since(began), reached: strings.Fields(string(reached))}, err
}

// try runs the tests that a mutant can affect, until one fails or hangs.
func (s *suite) try(mutant int, budget time.Duration) outcome {
	number := strconv.Itoa(mutant)
	result := unreached
	for _, t := range s.tests {
		if !slices.Contains(t.reached, number) {
			continue
		}
		budget -= t.cpu
		if budget < 0 {
			return undecided
		}
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second+5*t.elapsed)
		err := t.command(ctx, "MUTANT="+number, "-test.failfast", "-test.run", "^"+t.name+"$").Run()
		cancel()
		if err != nil {
			return noticed
		}
		result = survived
	}
	return result
}
