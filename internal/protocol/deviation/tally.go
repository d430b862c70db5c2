package deviation

import (
	"fmt"
	"strconv"
	"strings"
)

// Tally counts how often leaders have reached each situation and each pair of situations. The zero value is ready to
// use.
type Tally struct {
	reached [count][count]int // symmetric; the diagonal has the single situations
}

// Note counts the situations and pairs that one server has newly reached while it handled one event. The arguments are
// the situations of its current leadership before and after that event.
func (t *Tally) Note(before, after Set) {
	if before&^after != 0 {
		before = 0 // another leadership has begun
	}
	for added := after &^ before; added != 0; added &= added - 1 {
		i := added.first()
		t.reached[i][i]++
		for rest := before; rest != 0; rest &= rest - 1 {
			t.reached[i][rest.first()]++
			t.reached[rest.first()][i]++
		}
		before |= 1 << i
	}
}

// Add adds the counts of another tally.
func (t *Tally) Add(other *Tally) {
	for i := range count {
		for j := range count {
			t.reached[i][j] += other.reached[i][j]
		}
	}
}

// Missing returns the situations and pairs that were never reached.
func (t *Tally) Missing() []Set {
	var missing []Set
	for i := range count {
		for j := range i + 1 {
			if t.reached[i][j] == 0 {
				missing = append(missing, 1<<i|1<<j)
			}
		}
	}
	return missing
}

// String returns a triangular table. A row shows how often its situation was paired with each situation above it, and
// ends with the count of the situation itself.
func (t *Tally) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%-23s", "")
	for j := range count {
		fmt.Fprintf(&b, "%5d", j+1)
	}
	for i := range count {
		fmt.Fprintf(&b, "\n%2d %-20s", i+1, names[i])
		for j := range i + 1 {
			fmt.Fprintf(&b, "%5s", shortCount(t.reached[i][j]))
		}
	}
	return b.String()
}

// shortCount writes a count in at most four characters, rounded down.
func shortCount(n int) string {
	switch {
	case n == 0:
		return "-"
	case n < 10_000:
		return strconv.Itoa(n)
	case n < 1_000_000:
		return strconv.Itoa(n/1000) + "k"
	case n < 1_000_000_000:
		return strconv.Itoa(n/1_000_000) + "M"
	}
	return strconv.Itoa(n/1_000_000_000) + "G"
}
