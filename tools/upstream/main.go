package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	only := flag.String("only", "", "suites to run, such as curator,kazoo; empty for all")
	group := flag.String("group", "", "run only the groups (classes, files or tests) that match this regular expression")
	parallel := flag.Int("parallel", 6, "groups that run side by side; most of them wait")
	flag.Parse()
	allExplained, err := run(ctx, os.Stdout, *only, *group, *parallel)
	if err != nil {
		fmt.Fprintln(os.Stderr, "upstream:", err)
	}
	if err != nil || !allExplained {
		os.Exit(1)
	}
}

// run runs the suites and reports whether every difference is explained.
func run(ctx context.Context, out io.Writer, only, group string, parallel int) (bool, error) {
	groupPattern, err := regexp.Compile(group)
	if err != nil {
		return false, err
	}
	w, err := newWorkspace(ctx)
	if err != nil {
		return false, err
	}
	page, err := os.ReadFile(filepath.Join("docs", "internals", "correctness.md"))
	if err != nil {
		return false, err
	}
	allExplained := true
	ran := false
	for _, s := range []suite{zooKeeperClient(), curator(), &kazoo{}, &goZooKeeper{}, &cClient{}} {
		name, _, _ := strings.Cut(s.name(), " ")
		if only != "" && !slices.Contains(strings.Split(only, ","), name) {
			continue
		}
		groups, err := s.prepare(ctx, w)
		if err != nil {
			return false, fmt.Errorf("prepare %s: %w", s.name(), err)
		}
		groups = slices.DeleteFunc(groups, func(g string) bool { return !groupPattern.MatchString(g) })
		if len(groups) == 0 && only == "" && group != "" {
			continue // the expression may be meant for another suite
		}
		ran = true
		results := w.runAll(ctx, s, groups, parallel)
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		if !report(out, s.name(), results, string(page)) {
			allExplained = false
		}
	}
	if !ran {
		return false, errors.New("-only and -group select no test")
	}
	return allExplained, nil
}

// report prints the results of a suite. It returns false if a test fails only with zabkeeper and the page
// correctness.md does not mention it. It also returns false if no test has passed, because on a machine that cannot run
// the tests, they all fail with ZooKeeper too.
func report(out io.Writer, suite string, results []result, page string) bool {
	var passed, repeated, skipped int
	var failedWithBoth, differences []result
	for _, r := range results {
		switch {
		case r.outcome == skipping:
			skipped++
		case r.outcome == passing:
			passed++
			if r.repeated {
				repeated++
			}
		case r.alsoZooKeeper:
			failedWithBoth = append(failedWithBoth, r)
		default:
			differences = append(differences, r)
		}
	}
	_, _ = fmt.Fprintf(out, "%s: %d passed (%d of them only when repeated), %d failed with ZooKeeper %s too, %d failed only with zabkeeper, %d skipped\n",
		suite, passed, repeated, len(failedWithBoth), zookeeperVersion, len(differences), skipped)
	for _, r := range failedWithBoth {
		_, _ = fmt.Fprintf(out, "  with both: %s: %s\n", r.title(), r.message)
	}
	explained := true
	for _, r := range differences {
		note := "explained"
		if !strings.Contains(page, "`"+r.title()+"`") {
			note, explained = "DIFFERENT", false
		}
		_, _ = fmt.Fprintf(out, "  %s: %s: %s\n", note, r.title(), r.message)
	}
	if passed == 0 {
		_, _ = fmt.Fprintln(out, "  NO TEST HAS PASSED; check -group, and the logs in bin/upstream/logs")
		return false
	}
	return explained
}
