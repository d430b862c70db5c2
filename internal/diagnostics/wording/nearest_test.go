package wording

import (
	"strings"
	"testing"
)

func TestNearest(t *testing.T) {
	for in, want := range map[string]string{"dtaa": "data", "di": "id", "pu": "", "tick_tme": "tick_time",
		"tik_time": "tick_time", "xyzzy": "", strings.Repeat("x", 5000): ""} {
		if got := Nearest(in, []string{"id", "tick_time", "data"}); got != want {
			t.Errorf("Nearest(%.20q): got %q, want %q", in, got, want)
		}
	}
}
