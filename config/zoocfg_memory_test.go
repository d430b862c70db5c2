package config

import "testing"

func TestMemoryLimitsInZooCfg(t *testing.T) {
	c, warnings, err := parseZooCfgWith("tree_bytes_max=8589934592\nsessions_bytes_max=1000\n")
	if err != nil || len(warnings) > 0 || c.TreeBytesMax != 8<<30 || c.WatchesBytesMax != 0 || c.SessionsBytesMax != 1000 {
		t.Errorf("got %+v, %v, %v", c, warnings, err)
	}
	for _, line := range []string{"tree_bytes_max=8G", "watches_bytes_max=-1"} {
		if _, _, err := parseZooCfgWith(line + "\n"); err == nil {
			t.Errorf("%s was accepted", line)
		}
	}
}
