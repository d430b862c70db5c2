package config

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFirstLineOfMyID(t *testing.T) {
	const standalone = "dataDir=/d\nclientPort=2181\n"
	const ensemble = standalone + "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
	for _, myid := range []string{"2", "2\n2\n", "2\r\n3\r\n", "2\r3", "2\n# a comment", "+2", "02", "\n 2 \n"} {
		c, _, _, err := parseZooCfg("z", []byte(ensemble), readerOf(map[string]string{"/d/myid": myid}))
		require.NoError(t, err, "%q", myid)
		require.EqualValues(t, 2, c.ID, "%q", myid)
	}
	sentence := readerOf(map[string]string{"/d/myid": "write a number here\n2\n"})
	_, _, _, err := parseZooCfg("z", []byte(ensemble), sentence)
	require.ErrorContains(t, err, "not a server number")
	_, _, warnings, err := parseZooCfg("z", []byte(standalone), sentence)
	require.NoError(t, err)
	require.ErrorContains(t, Problems(warnings), "a standalone server needs none")
}

func TestClientAddressWithoutMyID(t *testing.T) {
	file := filepath.Join(t.TempDir(), "zoo.cfg")
	for lines, want := range map[string]string{
		"server.1=10.0.0.1:1:2;2181\nserver.2=10.0.0.2:1:2;2182":        ":2182",
		"server.1=10.0.0.2:1:2;2181\nserver.2=10.0.0.2:3:4;2182":        "", // either may be meant
		"server.1=10.0.0.2:1:2\nserver.2=10.0.0.2:3:4\nclientPort=2183": ":2183",
	} {
		require.NoError(t, os.WriteFile(file, []byte("dataDir=missing\n"+lines), 0o600))
		address, onlyTLS := ClientAddress(file, "10.0.0.2")
		require.Equal(t, want, address, lines)
		require.False(t, onlyTLS)
	}
}
