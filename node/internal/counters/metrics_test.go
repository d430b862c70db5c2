package counters

import (
	"testing"

	"github.com/stretchr/testify/require"
)

var withoutField = []Metric{declare("first_example", nil), declare("second_example", nil)}

func TestEveryMetricHasItsOwnNameAndCounter(t *testing.T) {
	var c Counters
	var names []string
	for _, m := range All() {
		require.NotContains(t, names, m.Name)
		names = append(names, m.Name)
		require.EqualValues(t, 1, m.Of(&c).Add(1), "%s shares its counter", m.Name)
	}
	for _, m := range withoutField {
		require.Contains(t, names, m.Name)
	}
}
