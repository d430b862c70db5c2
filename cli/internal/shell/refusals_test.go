package shell

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
)

// mayBeEmpty has the arguments of writes that may be empty, and the reason.
var mayBeEmpty = map[string]string{
	"[DATA]":  "a znode may have no data",
	"TEXT...": "it appends an empty line",
}

func TestEveryWriteRefusesEmptyWords(t *testing.T) {
	for _, c := range commands() {
		parse := func(m mode, words ...string) error {
			_, err := (&shell{Stderr: io.Discard, mode: m}).parse(c, words)
			return err
		}
		names := strings.Fields(c.args)
		valid := slices.Repeat([]string{"/a"}, min(len(names), max(c.maxArgs, c.minArgs)))
		with := func(i int, word string) []string { return slices.Replace(slices.Clone(valid), i, i+1, word) }
		assert.NoError(t, parse(oneCommand, valid...), c.name)

		for i := range min(c.paths, len(valid)) {
			for _, path := range []string{"/a/", "//a", "/a//b", "a/"} {
				assert.Equal(t, c.changesCluster() || c.name == "stat", parse(oneCommand, with(i, path)...) != nil, "%s %s", c.name, path)
				assert.NoError(t, parse(interactive, with(i, path)...), "%s %s", c.name, path)
			}
		}
		if !c.changesCluster() {
			continue
		}
		for i := range valid {
			assert.Equal(t, mayBeEmpty[names[i]] != "", parse(oneCommand, with(i, "")...) == nil, "%s %s", c.name, names[i])
		}
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		if c.flags != nil {
			c.flags(flags)
		}
		flags.VisitAll(func(f *pflag.Flag) {
			assert.Error(t, parse(oneCommand, append([]string{"--" + f.Name + "="}, valid...)...), "%s --%s", c.name, f.Name)
		})
	}
}
