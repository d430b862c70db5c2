package layout

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var runbook = regexp.MustCompile(`(?m)^ +runbook_url: https://github\.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting\.md#(\S+)$`)

// TestEveryAlertLinksToItsSymptom: the person whom an alert wakes lands at the right section.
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
