package layout

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

var runbook = regexp.MustCompile(`(?m)^ +runbook_url: https://github\.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting\.md#(\S+)$`)

// TestEveryAlertLinksToItsSymptom: an alert's link leads to its section of the troubleshooting guide.
func TestEveryAlertLinksToItsSymptom(t *testing.T) {
	rules, _ := readPage(t, "packaging/monitoring/alerts.yaml")
	_, anchors := readPage(t, "docs/troubleshooting.md")
	alerts := strings.Split(rules, "- alert: ")[1:]
	if len(alerts) == 0 {
		t.Fatal("there are no alerts")
	}
	for _, alert := range alerts {
		name, _, _ := strings.Cut(alert, "\n")
		if link := runbook.FindStringSubmatch(alert); link == nil {
			t.Errorf("%s has no annotation runbook_url that leads to a section of docs/troubleshooting.md", name)
		} else if !slices.Contains(anchors, link[1]) {
			t.Errorf("%s: docs/troubleshooting.md has no heading for #%s", name, link[1])
		}
	}
}

var alertCode = regexp.MustCompile(`(?m)^ +code: (\S+)$`)

// TestAlertsSayWhatStatusSays: an alert has the next step and the section of its code.
func TestAlertsSayWhatStatusSays(t *testing.T) {
	rules, _ := readPage(t, "packaging/monitoring/alerts.yaml")
	for _, alert := range strings.Split(rules, "- alert: ")[1:] {
		name, _, _ := strings.Cut(alert, "\n")
		code := alertCode.FindStringSubmatch(alert)
		if code == nil {
			t.Errorf("%s has no annotation code", name)
			continue
		}
		e := diagnosis.Code(code[1]).Entry()
		for _, want := range []string{"code: " + string(e.Code), fmt.Sprintf("description: %q", e.Next), "runbook_url: " + e.Guide()} {
			if !strings.Contains(alert, want+"\n") {
				t.Errorf("%s lacks the annotation %s", name, want)
			}
		}
	}
}

// TestEveryCodeIsExplained: the section to which a code's findings link names that code.
func TestEveryCodeIsExplained(t *testing.T) {
	text, anchors := readPage(t, "docs/troubleshooting.md")
	sections := heading.Split(text, -1)[1:]
	for _, e := range diagnosis.Catalogue {
		i := slices.Index(anchors, e.Section)
		if i < 0 || !strings.Contains(sections[i], "`"+string(e.Code)+"`") {
			t.Errorf("docs/troubleshooting.md has no section #%s that names `%s`", e.Section, e.Code)
		}
	}
}
