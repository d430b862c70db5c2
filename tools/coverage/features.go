package main

import (
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

//go:embed features.txt
var featureText string

//go:embed differences.txt
var differenceText string

var errFeatures = errors.New("coverage")

// feature is a line of features.txt with the tests that cover it.
type feature struct {
	id, text string
	tests    []string
}

var featureID = regexp.MustCompile(`^[A-Z][0-9]{2}`)

func readFeatures(text string) ([]feature, error) {
	var all []feature
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		parts := strings.Split(line, " | ")
		if len(parts) != 2 || !featureID.MatchString(parts[0]) || len(parts[0]) != 3 {
			return nil, fmt.Errorf("%w: features.txt: %q is not a feature", errFeatures, line)
		}
		if slices.ContainsFunc(all, func(f feature) bool { return f.id == parts[0] }) {
			return nil, fmt.Errorf("%w: features.txt: %s appears twice", errFeatures, parts[0])
		}
		all = append(all, feature{id: parts[0], text: parts[1]})
	}
	return all, nil
}

// assign adds the tests to their features.
func assign(features []feature, found *found) error {
	for _, s := range found.covering {
		i := slices.IndexFunc(features, func(f feature) bool { return f.id == s.id })
		if i < 0 {
			return fmt.Errorf("%w: %s names %s, which is not in features.txt", errFeatures, s.test, s.id)
		}
		if !slices.Contains(features[i].tests, s.test) {
			features[i].tests = append(features[i].tests, s.test)
		}
	}
	for i := range features {
		slices.Sort(features[i].tests)
	}
	return nil
}

// differences returns differences.txt as paragraphs. Each difference needs a feature with tests.
func differences(text string, features []feature) (string, error) {
	var b strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if heading, ok := strings.CutPrefix(line, "## "); ok {
			fmt.Fprintf(&b, "\n## %s\n", heading)
			continue
		}
		if line == "" || line[0] == '#' {
			continue
		}
		parts := strings.Split(line, " | ")
		if len(parts) != 4 {
			return "", fmt.Errorf("%w: differences.txt: %q does not have four parts", errFeatures, line)
		}
		for id := range strings.SplitSeq(parts[0], ", ") {
			if !slices.ContainsFunc(features, func(f feature) bool { return f.id == id && len(f.tests) > 0 }) {
				return "", fmt.Errorf("%w: differences.txt: %q is not a feature with tests", errFeatures, id)
			}
		}
		fmt.Fprintf(&b, "\n**%s**\n%s\n%s\n", parts[1], parts[2], parts[3])
	}
	return b.String(), nil
}

// page returns the content of docs/migrate/coverage.md. It has no names of tests, so that it changes only with the features.
func page(features []feature) ([]byte, error) {
	different, err := differences(differenceText, features)
	if err != nil {
		return nil, err
	}
	var b strings.Builder
	b.WriteString("# What is different from ZooKeeper\n\n" +
		"Clients and their libraries need no change. These are the differences from ZooKeeper 3.9.\n\n" +
		"`exists` needs the permission READ, as in ZooKeeper since 3.8.4 and 3.9.2. Earlier versions do not check it, so look at your\n" +
		"ACLs if you come from one of them.\n" +
		different + "\n## Not tested yet\n\n")
	for i := range features {
		if f := &features[i]; len(f.tests) == 0 {
			fmt.Fprintf(&b, "- %s\n", f.text)
		}
	}
	b.WriteString("\n## For contributors: features with tests\n\n" +
		"Most of these tests also run against ZooKeeper 3.8. `go run ./tools/coverage -tests` names them, and `make coverage` writes\n" +
		"this page from `features.txt` and `differences.txt` in `tools/coverage`. There are also the\n" +
		"[clients' own tests](../internals/correctness.md#the-clients-own-tests).\n\n")
	for _, l := range sectionTitles {
		var tested []string
		for i := range features {
			if f := &features[i]; strings.HasPrefix(f.id, l.letter) && len(f.tests) > 0 {
				tested = append(tested, f.text)
			}
		}
		if len(tested) > 0 {
			fmt.Fprintf(&b, "- **%s:** %s\n", l.name, strings.Join(tested, "; "))
		}
	}
	return []byte(b.String()), nil
}

// tests returns the tests of every feature, for the terminal.
func tests(features []feature) string {
	var b strings.Builder
	for i := range features {
		fmt.Fprintf(&b, "%s %s\n\t%s\n", features[i].id, features[i].text, strings.Join(features[i].tests, "\n\t"))
	}
	return b.String()
}

// sectionTitles are the sections of the feature table.
var sectionTitles = []struct{ letter, name string }{
	{"C", "Connections"}, {"S", "Sessions"}, {"D", "Nodes"}, {"T", "Stats"}, {"Q", "Sequences"}, {"E", "Ephemerals"},
	{"N", "Containers, TTL"},
	{"W", "Watches"}, {"M", "Multi"}, {"A", "ACLs, authentication"}, {"U", "Quotas"}, {"Y", "System nodes"},
	{"O", "Order, durability"}, {"R", "Read-only mode"},
	{"L", "Limits, local sessions"}, {"F", "Four-letter words"}, {"H", "Admin server"}, {"G", "Configuration, members"},
	{"X", "TLS"}, {"K", "Command line"},
	{"I", "Files"}, {"P", "Clients and programs"},
}
