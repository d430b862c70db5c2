package config

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMemoryLimitsInZooCfg(t *testing.T) {
	c, warnings, err := parseZooCfgWith("tree_bytes_max=8G\nsessions_bytes_max=1000\n")
	if err != nil || len(warnings) > 0 || c.TreeBytesMax != 8<<30 || c.WatchesBytesMax != 0 || c.SessionsBytesMax != 1000 {
		t.Errorf("got %+v, %v, %v", c, warnings, err)
	}
	for _, line := range []string{"tree_bytes_max=8X", "watches_bytes_max=-1"} {
		if _, _, err := parseZooCfgWith(line + "\n"); err == nil {
			t.Errorf("%s was accepted", line)
		}
	}
}

func TestHeapLimitHasNoEffect(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "zoo.cfg")
	require.NoError(t, os.WriteFile(file, []byte("dataDir=/data\nclientPort=2181\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "java.env"), []byte(`JVMFLAGS="-Xmx1g -Xmx512m"`), 0o600))

	t.Setenv("GOMEMLIMIT", "")
	_, _, warnings, err := Launch{}.LoadZooCfg(file)
	require.NoError(t, err)
	require.Len(t, warnings, 1)
	require.Regexp(t, `java.env:1: "-Xmx512m": has no effect.*set GOMEMLIMIT`, warnings[0].String())

	t.Setenv("GOMEMLIMIT", "512MiB")
	_, _, warnings, err = Launch{}.LoadZooCfg(file)
	require.NoError(t, err)
	require.Empty(t, warnings)
}
