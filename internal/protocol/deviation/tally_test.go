package deviation

import (
	"slices"
	"strings"
	"testing"
)

func TestEverySituationHasItsName(t *testing.T) {
	if NewDirectory != 1<<(count-1) {
		t.Errorf("there are %d names, but the last situation is number %d", count, NewDirectory.first()+1)
	}
	if got := (Pull | Renewal).String(); got != "pull + renewal" {
		t.Errorf("got %q", got)
	}
}

func TestPairsBelongToOneLeadership(t *testing.T) {
	var tally Tally
	tally.Note(0, Pull|Restart)
	tally.Note(Pull|Restart, Pull|Restart)
	tally.Note(Pull|Restart, Pull|Restart|Pair)
	tally.Note(Pull|Restart|Pair, Pull|Renewal)
	var sum Tally
	sum.Add(&tally)
	missing := sum.Missing()
	for _, s := range []Set{Pull, Pull | Restart, Restart | Pair, Pull | Renewal} {
		if slices.Contains(missing, s) {
			t.Errorf("%s was reached, but is missing", s)
		}
	}
	for _, s := range []Set{Snapshot, Pair | Renewal} {
		if !slices.Contains(missing, s) {
			t.Errorf("%s was not reached, but is not missing", s)
		}
	}
	row := strings.Fields(strings.Split(sum.String(), "\n")[Pull.first()+1])
	if want := []string{"5", "pull", "-", "-", "-", "-", "2"}; !slices.Equal(row, want) {
		t.Errorf("the table has the row %q, want %q", row, want)
	}
}
