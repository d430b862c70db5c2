package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/BurntSushi/toml"
)

// plan has the values of the command line.
type plan struct {
	root     string // of the repository
	program  string // the zabkeeper to measure; empty to build the repository's
	only     []string
	peers    []string
	rounds   int
	duration time.Duration
	warm     time.Duration
	scale    float64 // a factor for the number of clients in crowds, and for the tree of start-alone
	page     bool    // measure nothing
	out      string
	data     string // directory for the servers' data; empty for the system's temporary directory
}

// scaled applies --scale to n, the full size of a crowd, a tree or a history.
func (p *plan) scaled(n int) int { return max(1, int(p.scale*float64(n))) }

func main() {
	runAsQuietClientIfAsked()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := runMain(ctx, os.Args[1:], os.Stderr)
	switch {
	case errors.Is(err, flag.ErrHelp):
		os.Exit(2)
	case err != nil:
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

// runMain runs the comparison that the arguments describe.
func runMain(ctx context.Context, args []string, out io.Writer) error {
	plan, err := parse(ctx, args, out)
	if err != nil {
		return err
	}
	var notes map[string]string // by row
	if _, err := toml.DecodeFile(filepath.Join(plan.root, "docs", "reference", "benchmarks", "notes.toml"), &notes); err != nil {
		return err
	}
	if plan.page {
		results, err := readReport(filepath.Join(plan.out, "benchmarks", "latest.json"))
		if err != nil {
			return err
		}
		return publish(plan.out, results, notes)
	}
	// Write the results as they come in, so that hours of measuring survive if the run is aborted.
	return compare(ctx, plan, out, func(r report) error { return publish(plan.out, &r, notes) })
}

func parse(ctx context.Context, args []string, out io.Writer) (plan, error) {
	var p plan
	var only, peers string
	var seconds float64
	flags := flag.NewFlagSet("compare", flag.ContinueOnError)
	flags.SetOutput(out)
	flags.StringVar(&only, "only", "", "measures or rows, separated by commas: programs, "+strings.Join(measureIDs(),
		", ")+" (default all)")
	flags.StringVar(&peers, "peers", strings.Join(peerNames, ","), "servers to measure")
	flags.IntVar(&p.rounds, "rounds", 3, "number of rounds")
	flags.Float64Var(&seconds, "seconds", 2, "seconds of load for each measurement")
	flags.DurationVar(&p.warm, "warm", jvmWarmup, "load on ZooKeeper before the first measurement; the others get a tenth")
	flags.Float64Var(&p.scale, "scale", 1, "factor for the size of crowds, floods and the starts of one server")
	flags.StringVar(&p.program, "program", "", "the zabkeeper to measure (default: build the repository's)")
	flags.BoolVar(&p.page, "page", false, "measure nothing, and write the page again from latest.json and notes.toml")
	flags.StringVar(&p.out, "out", "", "directory for benchmarks.md and benchmarks/ (default: docs/reference of the repository)")
	flags.StringVar(&p.data, "data", "", "directory for the servers' data (default: the system's temporary directory)")
	if err := flags.Parse(args); err != nil {
		return p, err
	}
	p.only, p.peers = splitList(only), splitList(peers)
	p.duration = time.Duration(seconds * float64(time.Second))
	for _, peer := range p.peers {
		if !slices.Contains(peerNames, peer) {
			return p, fmt.Errorf("unknown peer %q, use some of %s", peer, strings.Join(peerNames, ", "))
		}
	}
	if _, err := selectMeasures(p.only); err != nil {
		return p, err
	}
	if p.rounds < 1 || p.duration < time.Second/2 || p.warm < 0 || len(p.peers) == 0 || flags.NArg() > 0 {
		return p, errors.New("at least one peer, one round and half a second of load are required; the warm-up must " +
			"not be negative, and only flags are allowed")
	}
	if p.scale <= 0 {
		return p, errors.New("--scale must be positive")
	}
	if isWhole := p.scale == 1 && len(p.only) == 0 && slices.Equal(p.peers, peerNames); !isWhole && p.out == "" {
		return p, errors.New("a run with --only, --peers or --scale needs --out, because the manual's page comes from one whole run")
	}
	if p.program != "" {
		program, err := findProgram(p.program)
		if err != nil {
			return p, fmt.Errorf("--program: %w", err)
		}
		p.program = program
	}
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/zabkeeper/zabkeeper").
		Output()
	if err != nil {
		return p, fmt.Errorf("find the repository: %w", err)
	}
	p.root = strings.TrimSpace(string(root))
	if p.out == "" {
		p.out = filepath.Join(p.root, "docs", "reference")
	}
	return p, nil
}

// findProgram returns the absolute path of a program, because servers run in their own directories.
func findProgram(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

func splitList(list string) (out []string) {
	for w := range strings.SplitSeq(list, ",") {
		if w = strings.TrimSpace(w); w != "" {
			out = append(out, w)
		}
	}
	return out
}
