package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAdminCommandsOnlyUnlessTheOperatorAsks(t *testing.T) {
	const byDefault = adminDefault + "=true"
	for name, c := range map[string]struct {
		variables []string
		files     map[string]string
		want      bool
	}{
		"the image's default": {variables: []string{byDefault}, want: true},
		"no default":          {},
		"a variable":          {variables: []string{byDefault, "ZOO_ADMINSERVER_ENABLED=true"}},
		"a zoo.cfg":           {variables: []string{byDefault}, files: map[string]string{"/conf/zoo.cfg": "dataDir=/data"}},
	} {
		files := volumes("/data")
		files.Read = readerOf(c.files)
		container, err := ChooseContainer(c.variables, files)
		require.NoError(t, err, name)
		require.Equal(t, c.want, container.AdminCommandsOnly, name)
	}
}
