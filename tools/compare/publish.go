package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// These lines enclose the generated part of benchmarks.md, and of the README.
const (
	markerBegin = "<!-- compare: make bench-compare writes this -->"
	markerEnd   = "<!-- compare ends -->"
)

var errMarkers = errors.New("each marker must appear exactly once, in order")

// publish writes a report as JSON, charts and a page into a directory.
func publish(out string, results *report, notes map[string]string) error {
	results.summarize()
	dir := filepath.Join(out, "benchmarks")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := results.write(filepath.Join(dir, "latest.json")); err != nil {
		return err
	}
	for _, s := range sections {
		path := filepath.Join(dir, s.chart+".svg")
		text, ok := chart(&s, results)
		if !ok {
			continue
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	path := filepath.Join(out, "benchmarks.md")
	page, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		page, err = []byte("# Benchmarks\n\n"+markerBegin+"\n"+markerEnd+"\n"), nil
	}
	if err != nil {
		return err
	}
	if err := writeGenerated(path, page, markdown(results, notes)); err != nil {
		return err
	}
	return publishHeadline(out, results)
}

// publishHeadline updates the README's table, if the report goes into the manual.
func publishHeadline(out string, results *report) error {
	root, isManual := strings.CutSuffix(filepath.Clean(out), filepath.FromSlash("docs/reference"))
	if !isManual {
		return nil
	}
	path := filepath.Join(root, "README.md")
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return writeGenerated(path, page, headline(results))
}

func writeGenerated(path string, page []byte, generated string) error {
	text, err := replaceGenerated(string(page), generated)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

// replaceGenerated replaces the text between the markers.
func replaceGenerated(page, text string) (string, error) {
	if strings.Count(page, markerBegin) != 1 || strings.Count(page, markerEnd) != 1 {
		return "", errMarkers
	}
	before, rest, _ := strings.Cut(page, markerBegin)
	_, after, ok := strings.Cut(rest, markerEnd)
	if !ok {
		return "", errMarkers
	}
	// Without the empty lines, a marker would become a row of a table.
	return before + markerBegin + "\n\n" + strings.TrimSpace(text) + "\n\n" + markerEnd + after, nil
}
