package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// These lines enclose the generated part of benchmarks.md.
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
	text, err := replaceGenerated(string(page), markdown(results, notes))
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
	return before + markerBegin + "\n" + strings.TrimSpace(text) + "\n" + markerEnd + after, nil
}
